"""What the user of the fixture sees when something goes wrong."""

import pytest


def test_failures_show_the_faults_and_differ_from_errors(pytester):
    pytester.makepyfile("""
        def test_fails(kafka):
            with kafka.pause("n2"):
                assert False

        def test_misses(kafka):
            with kafka.drop_response("Produce"):
                pass
    """)
    result = pytester.runpytest_subprocess()
    result.assert_outcomes(failed=1, errors=1)
    assert result.ret == pytest.ExitCode.TESTS_FAILED
    result.stdout.fnmatch_lines(["*no client sent a request that matches the drop-response fault", "* s to * s  pause n2; Produce requests: 0", "Report: */report.html"])


def test_a_wrong_option_and_a_missing_binary_say_what_to_do(pytester, monkeypatch):
    pytester.makepyfile("def test_nothing(kafka): pass")
    pytester.runpytest_subprocess("--kafka=node=3").stdout.fnmatch_lines(["*did you mean*"])
    monkeypatch.setenv("PLIMSOLL_BINARY", "/no/such/file")
    pytester.runpytest_subprocess().stdout.fnmatch_lines(["*set PLIMSOLL_BINARY*"])
