"""The configuration of pgAdmin under test. It talks only to the servers that the test registers."""

import os as _os

DATA_DIR = _os.environ["HOME"]
SERVER_MODE = False
MASTER_PASSWORD_REQUIRED = False
USE_OS_SECRET_STORAGE = False
COMPRESS_MIMETYPES = []

AUTO_DISCOVER_SERVERS = False
CHECK_SUPPORTED_BROWSER = False
LLM_ENABLED = False
SHOW_GRAVATAR_IMAGE = False
UPGRADE_CHECK_ENABLED = False
