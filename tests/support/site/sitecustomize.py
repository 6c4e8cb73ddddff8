"""Makes the volume of the temporary folder appear as 1 TiB, half of it free, so that no test depends on its real size.

conftest.py puts this folder on PYTHONPATH for the nodes that tests start. Volumes that a test mounts are not changed.
"""

import os

_BLOCK_BYTES = 4096
_BLOCKS = (1 << 40) // _BLOCK_BYTES
_real_statvfs = os.statvfs


def _statvfs(path):
    real = _real_statvfs(path)
    if os.stat(path).st_dev != _DEVICE:
        return real
    return os.statvfs_result((_BLOCK_BYTES, _BLOCK_BYTES, _BLOCKS, _BLOCKS // 2, _BLOCKS // 2, *real[5:]))


if "LOGCTL_TESTS_DEVICE" in os.environ:
    _DEVICE = int(os.environ["LOGCTL_TESTS_DEVICE"])
    os.statvfs = _statvfs
