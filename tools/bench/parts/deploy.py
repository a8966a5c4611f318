"""Time the tutorial's passing drill with its stack file, and with a deploy command instead."""

import shutil
import subprocess
from pathlib import Path

from bench.timing import ROOT, Values, time_command

TUTORIAL = ROOT / "examples" / "tutorial"
_DEPLOY = "deploy: [{run: docker stack deploy --compose-file compose.yaml app}]"


def measure(scratch: Path, _round_number: int) -> Values:
    subprocess.run([TUTORIAL / "build-image"], check=True, stdout=subprocess.DEVNULL)
    project = shutil.copytree(TUTORIAL, scratch / "project")
    shutil.copytree(TUTORIAL / "fixed", project, dirs_exist_ok=True)
    with_stack, with_deploy = project / "drill.yaml", project / "deploy.yaml"
    text = with_stack.read_text(encoding="utf-8").replace("stack: compose.yaml", _DEPLOY)
    with_deploy.write_text(text.replace("carry: [", "carry: [compose.yaml, "), encoding="utf-8")
    return {
        "with stacks": time_command(scratch / "stacks", "certify", str(with_stack)),
        "with deploy": time_command(scratch / "deploy", "certify", str(with_deploy)),
    }
