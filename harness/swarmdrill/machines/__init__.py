"""What the machines are made of, per provider; everything above it only knows Vagrant and capabilities."""

import logging

# python-vagrant warns as it is imported where Vagrant is missing. What needs Vagrant says that itself.
logging.getLogger("vagrant").addHandler(logging.NullHandler())
