// Enables the controls that need JavaScript, and the buttons that copy a command.
document.documentElement.classList.add("js");

for (const button of document.querySelectorAll("[data-copy]")) {
  button.onclick = async () => {
    const command = document.querySelector(button.dataset.copy);
    let copied = true;
    try {
      await navigator.clipboard.writeText(command.textContent);
    } catch {
      // The clipboard API requires a secure context.
      getSelection().selectAllChildren(command);
      copied = document.execCommand("copy");
    }
    button.textContent = copied ? "Copied" : "Press Ctrl+C";
    setTimeout(() => (button.textContent = "Copy"), 1600);
  };
}
