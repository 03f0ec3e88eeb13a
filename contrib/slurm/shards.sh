#!/usr/bin/env bash
# Runs `soak` or `compare` as a job array with one shard per task, and merges the results:
#
#   id=$(sbatch --parsable shards.sh soak --system kafka --time-budget 8h)
#   sbatch --dependency=afterany:"$id" --wrap "plimsoll merge shards-$id/* --out results"
#
# Every node needs plimsoll on its PATH and access to the working directory. The array's job ID is
# the seed, so it is shared by all tasks and changes with each submission.
#
# A requeued task resumes its soak or comparison. To repeat a task that was
# canceled, name the original job and its number of tasks:
#
#   CAMPAIGN=$id SHARDS=16 sbatch --array=3 shards.sh soak ...
#SBATCH --job-name=plimsoll
#SBATCH --array=1-16
#SBATCH --cpus-per-task=8
#SBATCH --mem-per-cpu=512M
#SBATCH --time=09:00:00
#SBATCH --requeue
#SBATCH --open-mode=append
set -euo pipefail
command=${1:?usage: sbatch shards.sh soak|compare [OPTION...]}
campaign=${CAMPAIGN:-$SLURM_ARRAY_JOB_ID}
shard=$SLURM_ARRAY_TASK_ID/${SHARDS:-$SLURM_ARRAY_TASK_COUNT}
out=shards-$campaign/$SLURM_ARRAY_TASK_ID
if [ -e "$out/latest/$command-plan.json" ]; then
  exec plimsoll "$command" --resume "$out/latest"
fi
exec plimsoll "$command" "${@:2}" --seed "$campaign" --shard "$shard" --out "$out"
