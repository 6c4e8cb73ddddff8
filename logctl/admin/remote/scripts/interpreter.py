"""Prints as JSON the first of the named interpreters that loads extension modules with a given suffix."""

import json
import os
import shutil
import subprocess
import sys
import sysconfig

QUESTION = "import sys, sysconfig; print(sysconfig.get_config_var('EXT_SUFFIX'), sys.executable)"


def find(suffix: str, names: "list[str]") -> "str | None":
    for name in filter(shutil.which, names):
        answer = subprocess.run([name, "-c", QUESTION], capture_output=True).stdout
        found, _, path = os.fsdecode(answer).rstrip("\n").partition(" ")
        if found == suffix:
            return name if os.path.isabs(name) else path
    return None


if __name__ == "__main__":
    print(json.dumps({"python": find(sys.argv[1], sys.argv[2:]), "suffix": sysconfig.get_config_var("EXT_SUFFIX")}))
