//! Labels that are visible only if they fit, at any screen width and zoom level.
//!
//! A label with the class `geN` is shown if its container is at least `N` steps wide. A label with
//! the class `ltN` is hidden in that case.

use maud::{Markup, html};

/// The average width of a character in a wide 12 px font.
const CHAR_PX: f64 = 7.6;
const PADDING_PX: f64 = 12.0;
const STEP_PX: usize = 10;
const MAX_STEPS: usize = 30;

/// The maximum length of a label that can be shown.
pub(super) const MAX_CHARS: usize = 36;

/// Returns the container width that `text` needs, in steps.
pub(super) fn steps(text: &str) -> usize {
    let pixels = text.chars().count() as f64 * CHAR_PX + PADDING_PX;
    (pixels as usize).div_ceil(STEP_PX)
}

/// Returns the container width that `text` needs, in pixels.
pub(super) fn width_px(text: &str) -> f64 {
    (steps(text) * STEP_PX) as f64
}

/// Shows `long` if it fits, or else `short` if that fits.
pub(super) fn longest_fitting(long: &str, short: &str) -> Markup {
    html! {
        span class={ "ge" (steps(long)) } { (long) }
        @if !short.is_empty() { span class={ "ge" (steps(short)) " lt" (steps(long)) } { (short) } }
    }
}

/// Returns the container queries for all widths.
pub(super) fn css() -> String {
    let query = |step| {
        let rules = format!(".ge{step}{{display:inline}}.lt{step}{{display:none}}");
        format!("@container (min-width:{}px){{{rules}}}", step * STEP_PX)
    };
    "[class^=ge]{display:none}".to_owned() + &String::from_iter((1..=MAX_STEPS).map(query))
}
