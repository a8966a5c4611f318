"""Print the false alarms of healthy years, and how soon each fault is caught."""

import argparse
import random
import statistics
from collections import Counter, defaultdict

from simulated_years.faults import FAULTS
from simulated_years.replay import count_nights_to_catch, judge_healthy_year
from simulated_years.workload import NIGHTS, simulate_year

_TRIALS_PER_YEAR = 5
_FIRST_BAD_NIGHT = 21  # by then, each store but the certificates has changed on five nights


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--years", type=int, default=40)
    parser.add_argument("--first-seed", type=int, default=0)
    options = parser.parse_args()
    false_alarms, by_store = [], Counter[str]()
    delays = defaultdict[str, list[int | None]](list)
    for seed in range(options.first_seed, options.first_seed + options.years):
        year = judge_healthy_year(simulate_year(seed))
        false_alarms.append(year.false_alarms)
        by_store.update(store for stores in year.alarms for store in stores)
        for night in random.Random(seed).sample(range(_FIRST_BAD_NIGHT, NIGHTS - 60), _TRIALS_PER_YEAR):
            for fault in FAULTS:
                delays[fault.name].append(count_nights_to_catch(fault, year, night))
    mean, median = statistics.mean(false_alarms), statistics.median(false_alarms)
    print(f"false alarms a year: mean {mean:.1f}, median {median:g}, range {min(false_alarms)}-{max(false_alarms)}")
    for store, count in by_store.most_common():
        print(f"  {store}: {count / options.years:.1f}")
    for name, trials in delays.items():
        caught = [nights for nights in trials if nights] or [0]
        nights = f"median {statistics.median(caught):g}, at most {max(caught)}"
        print(f"{name}: caught {sum(map(bool, trials))} of {len(trials)}; nights: {nights}")


if __name__ == "__main__":
    main()
