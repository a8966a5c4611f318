"""Every way between the versions of the catalogue: what comes of each, and of the troubles that people had."""
