"""Names that are needed where the rest of tiered storage is not loaded."""

from enum import IntEnum
from typing import Final

METADATA_TOPIC: Final = "__remote_log_metadata"
URL_SETTING: Final = "remote.log.storage.url"
VERIFY_COMMAND: Final = "`logctl tier verify`"
"""As the hints of missing and damaged objects name it. Commands look for this text in the hints of brokers."""
SWITCH_SETTING: Final = "remote.log.storage.system.enable"
TOPIC_SWITCH: Final = "remote.storage.enable"
INSTANCE_METADATA: Final = "remote.log.storage.instance.metadata"
S3_KEY_ID: Final = "remote.log.storage.s3.access.key.id"
S3_SECRET_KEY: Final = "remote.log.storage.s3.secret.access.key"
S3_SESSION_TOKEN: Final = "remote.log.storage.s3.session.token"
S3_PROFILE: Final = "remote.log.storage.s3.profile"
GCS_CREDENTIALS: Final = "remote.log.storage.gcs.credentials"
AZURE_KEY: Final = "remote.log.storage.azure.account.key"
AZURE_SAS_TOKEN: Final = "remote.log.storage.azure.sas.token"
SECRET_SETTINGS: Final = (S3_KEY_ID, S3_SECRET_KEY, S3_SESSION_TOKEN, GCS_CREDENTIALS, AZURE_KEY, AZURE_SAS_TOKEN)
"""Each holds a secret, or names its source."""
PLUGIN_METADATA_LEVEL: Final = 30
"""4.3-IV0, the newest metadata.version of an Apache Kafka that loads Aiven's plugin. A new cluster with tiered storage
begins there, because the level cannot be lowered later."""
PLUGIN_FEATURE_LEVELS: Final = {"metadata.version": PLUGIN_METADATA_LEVEL, "share.version": 1}
"""The features of which that Apache Kafka lacks the highest level. It cannot replay the record of a higher level."""


class TierTask(IntEnum):
    """What has failed, in a response to DescribeTieredStorage."""

    UPLOAD = 0
    LOCAL_RETENTION = 1
    READ = 2
    FOLLOWER = 3
    DELETION = 4
    METADATA = 5
    SETTINGS = 6
    CONTINUATION = 7
