"""`make campaign`: drill what the stored runs lack, session after session, and keep every run."""
