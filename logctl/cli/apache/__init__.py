"""Apache's command line scripts: the same options, text and exit codes, without a JVM.

    start     from a script's name to its module; prints failures
    options   Apache's option tables and the rules by which their values are read
    session   the cluster that the options name, and changes without questions
    failures  errors as the scripts print them
    link      executables under Apache's names

The other modules are the scripts and their parts. A script reads its options, asks `admin`, and prints Apache's text.
Only `link` loads Typer.
"""
