#!/bin/bash
# Drills backup and restore of a Docker Swarm in four tasks of an array, each on a node of its own, where `swarmdrill setup`
# has run: sbatch drill.sbatch. Then, in the same directory: swarmdrill merge reports/part-*
# More than 20 h after the first task began, that needs an option such as --max-age=3d.
#SBATCH --job-name=swarmdrill
#SBATCH --array=1-4
#SBATCH --nodes=1
#SBATCH --exclusive
#SBATCH --time=01:00:00
set -euo pipefail
exec swarmdrill drill -n auto --shard="$SLURM_ARRAY_TASK_ID/$SLURM_ARRAY_TASK_COUNT" \
    --reports-dir="reports/part-$SLURM_ARRAY_TASK_ID" --state-dir="${TMPDIR:-/tmp}/swarmdrill-$SLURM_JOB_ID"
