#!/bin/bash
# Drills backup and restore of a Docker Swarm as a job array of four tasks, one per node. Run `swarmdrill setup` on the
# nodes, then `sbatch drill.sbatch`. Afterwards, run `swarmdrill merge reports/part-*` in the same directory. If the
# first task started more than 20 h earlier, add an option such as --max-age=3d.
#SBATCH --job-name=swarmdrill
#SBATCH --array=1-4
#SBATCH --nodes=1
#SBATCH --exclusive
#SBATCH --time=01:00:00
set -euo pipefail
exec swarmdrill scenarios -n auto --shard="$SLURM_ARRAY_TASK_ID/$SLURM_ARRAY_TASK_COUNT" \
    --reports-dir="reports/part-$SLURM_ARRAY_TASK_ID" --state-dir="${TMPDIR:-/tmp}/swarmdrill-$SLURM_JOB_ID"
