"""Keep the files and the command output that the manual shows true: `python -m manual`."""
