pytest_plugins = ["pytester"]


def pytest_configure(config):
    # Every test that expects no warning also shows that there is no false one.
    config.addinivalue_line("filterwarnings", "error::plimsoll.PlimsollWarning")
