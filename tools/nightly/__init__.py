"""The slow tests' cases, selection and stored results. pytest runs them from tests/lab."""

from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
