"""Print the false alarms of healthy systems in their first two years, and how often each fault is caught."""

import argparse
import random
import statistics
from collections import Counter, defaultdict
from collections.abc import Sequence

from simulated_years.faults import FAULTS, LONGEST_TRIAL
from simulated_years.replay import judge_healthy_years, plant_fault
from simulated_years.workload import YEAR, simulate

_FIRST_BAD_NIGHT = 21  # by then, each store but the certificates has changed on five nights


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--systems", type=int, default=10)
    parser.add_argument("--first-seed", type=int, default=0)
    parser.add_argument("--trials", type=int, default=3, help="of each fault in each system")
    parser.add_argument("--working-days", action="store_true", help="the operator accepts only on working days")
    options = parser.parse_args()
    first_years, second_years, causes = [], [], Counter[str]()
    trials = defaultdict[str, list[list[int | None]]](list)
    for seed in range(options.first_seed, options.first_seed + options.systems):
        years = judge_healthy_years(simulate(seed, 2 * YEAR), on_working_days=options.working_days)
        first_years.append(years.count_false_alarms(slice(YEAR)))
        second_years.append(years.count_false_alarms(slice(YEAR, None)))
        for comparison in years.alarms:
            causes.update({part.name.strip("0123456789_") for part in comparison.losses} or comparison.alarms)
        for night in random.Random(seed).sample(range(_FIRST_BAD_NIGHT, 2 * YEAR - LONGEST_TRIAL), options.trials):
            for fault in FAULTS:
                trials[fault.name].append(plant_fault(fault, years, night))
    for year, counts in (("first", first_years), ("second", second_years)):
        print(f"false alarms in the {year} year: median {statistics.median(counts):g}, {min(counts)} to {max(counts)}")
    print("  in all years:", ", ".join(f"{cause} ({count})" for cause, count in causes.most_common(12)))
    for name, delays in trials.items():
        print(f"{name}: {_describe_trials(delays)}")


def _describe_trials(trials: Sequence[Sequence[int | None]]) -> str:
    caught = [delays[0] for delays in trials if delays[0]]
    returns = [delay for delays in trials for delay in delays[1:]]
    nights = f"median {statistics.median(caught or [0]):g}, at most {max(caught, default=0)}"
    return f"caught {len(caught)} of {len(trials)} ({nights}); again {sum(map(bool, returns))} of {len(returns)}"


if __name__ == "__main__":
    main()
