"""Writes the data of release 0.3 into the folder that is its argument. `make.py` runs it with that release."""

import sys
from pathlib import Path

from released.writer_v0_3 import write

if __name__ == "__main__":
    write(Path(sys.argv[1]))
