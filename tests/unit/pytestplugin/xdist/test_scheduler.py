"""The scheduler's assignment of scenarios to xdist workers, and the duration of the resulting run, in a simulation.

    shape   the kind of lab that a scenario needs. A worker boots a new lab whenever its next scenario has another
            shape. Shapes other than the default are called special.
    unit    a group of scenarios with one shape, which the scheduler gives to one worker
    item    a scenario's shape and duration, identified by its index in the list. Its node id is that index as text.
    spare   a worker that replaces one whose remote host was lost

The scheduler plans with estimated durations and boot times, which some tests make differ from the actual ones.

`unit_scheduler(workers, estimates, boot_seconds)` is swarmdrill's scheduler, and `load_scheduler` is xdist's own.
An xdist worker starts an item only once it knows the next one, or has been told to shut down. So each worker first gets
two items, and one that is `shutting_down` may still be running its last.
"""

import cProfile
import heapq
import random
from collections.abc import Sequence
from types import SimpleNamespace

import pytest

from fakes.workers import FakeWorker, HostLoss, SimulatedRun, by_node_id, load_scheduler, simulate_run, unit_scheduler
from swarmdrill._internal.pytestplugin.items import LAB_REPLACEMENT_SECONDS
from swarmdrill._internal.reports.shards.grouping import ScenarioEstimate

DEFAULT_SHAPE = ""
# Durations in a full drill on 2026-12-19 (26.1.5), by lab shape and including resets; eight scenarios were skipped. A
# lab booted in 15 s, and in up to 57 s when ten booted at once.
BOOT_SECONDS = 25.0
DEFAULT_SHAPE_SECONDS = """
198 151 145 144 142 128 114 107 101 90 88 86 79 78 75 73 73 71 69 68 68 67 66 64 64 61 58 58 58 56 51 51 50 50 49 48 47
45 45 44 42 42 41 40 39 39 39 39 39 38 38 38 32 31 29 29 29 27 24 23 23 21 20 19 19 19 18 16 16 15 15 11 10 9 8 8 7 7 6
"""
SECONDS_BY_SHAPE = {
    "managers=5": [122, 77, 71, 65, 45, 39],
    "workers=1": [87, 76, 75, 64, 50, 49, 45, 12],
    "workers=2": [137, 131, 114, 91],
    "managers=1": [10, 10, 10, 7, 7],
    "managers=1 workers=2": [6],
    "even_managers=True managers=4": [116],
    "even_managers=True managers=6": [107],
    "engine=20.10.5": [80],
    "engine=20.10.5 managers=1": [19],
    "engine=28.5.2": [100],
    "engine=28.5.2 managers=1": [26],
    DEFAULT_SHAPE: [*map(int, DEFAULT_SHAPE_SECONDS.split()), *[0] * 8],  # the skipped scenarios take no time
}


def full_drill(*, noise: float = 0, seed: int = 1) -> list[ScenarioEstimate]:
    """Return the scenarios of SECONDS_BY_SHAPE in random order, each duration varied by up to the fraction `noise`."""
    rng = random.Random(seed)
    items = [ScenarioEstimate(shape, each) for shape, seconds in SECONDS_BY_SHAPE.items() for each in seconds]
    rng.shuffle(items)
    return [ScenarioEstimate(each.shape, each.seconds * rng.uniform(1 - noise, 1 + noise)) for each in items]


def simulate_unit_scheduler(
    items: Sequence[ScenarioEstimate], workers: int, boot_seconds: float = BOOT_SECONDS, crashing: Sequence[int] = ()
) -> SimulatedRun:
    """Simulate a run. `crashing` has the indices of the scenarios that kill their worker."""
    return simulate_run(unit_scheduler(workers, by_node_id(items), boot_seconds), items, boot_seconds, crashing)


def simulate_with_estimates(
    *,
    estimates: Sequence[ScenarioEstimate],
    actual: Sequence[ScenarioEstimate],
    workers: int,
    estimated_boot_seconds: float = BOOT_SECONDS,
    actual_boot_seconds: float = BOOT_SECONDS,
) -> SimulatedRun:
    """Simulate a run that is planned with the estimated times, but takes the actual ones."""
    scheduler = unit_scheduler(workers, by_node_id(estimates), estimated_boot_seconds)
    return simulate_run(scheduler, actual, actual_boot_seconds)


def simulate_longest_first(
    items: Sequence[ScenarioEstimate], workers: int, boot_seconds: float = BOOT_SECONDS
) -> SimulatedRun:
    """Simulate the baseline, in which xdist assigns the longest scenarios first and ignores their shapes. Each worker
    starts with two scenarios: one of the longest, and a shorter one.
    """
    ranked = sorted(items, key=lambda item: -item.seconds)
    first_items = ranked[:workers]
    second_items = reversed(ranked[workers : 2 * workers])  # the longest first item gets the shortest second one
    ordered: list[ScenarioEstimate] = []
    for first, second in zip(first_items, second_items, strict=True):
        ordered += [first, second]
    ordered += ranked[2 * workers :]
    return simulate_run(load_scheduler(workers), ordered, boot_seconds)


@pytest.mark.parametrize(("workers", "max_time_ratio"), [(10, 0.92), (8, 0.9), (4, 0.9), (2, 0.9)])
def test_full_drill_is_faster_than_the_baseline_and_boots_fewer_labs(workers: int, max_time_ratio: float) -> None:
    """The baseline runs the longest scenarios first, whatever their shape."""
    baseline = simulate_longest_first(full_drill(), workers)
    run = simulate_unit_scheduler(full_drill(), workers)
    assert run.seconds < max_time_ratio * baseline.seconds
    assert run.boot_count < 0.6 * baseline.boot_count


@pytest.mark.parametrize("noise", [0.2, 0.4])
def test_advantage_holds_with_inaccurate_estimates(noise: float) -> None:
    for seed in range(10):
        estimates = full_drill(seed=seed)
        actual = full_drill(seed=seed, noise=noise)
        run = simulate_with_estimates(estimates=estimates, actual=actual, workers=10)
        assert run.seconds < 0.94 * simulate_longest_first(actual, workers=10).seconds
        # One boot for each of the 11 special shapes and a default lab on all 10 workers would make 21.
        assert run.boot_count <= 26


def test_underestimated_special_shapes_hardly_delay_the_end() -> None:
    """Regression test: on 2026-12-19, two workers with five lab shapes finished 100 s after the other eight."""
    actual = full_drill()
    estimates = [
        item if item.shape == DEFAULT_SHAPE else ScenarioEstimate(item.shape, 0.75 * item.seconds) for item in actual
    ]
    run = simulate_with_estimates(estimates=estimates, actual=actual, workers=10)
    assert run.seconds < 1.03 * simulate_unit_scheduler(actual, workers=10).seconds


@pytest.mark.parametrize("boot_seconds", [15.0, 30.0])
def test_overestimated_boot_time_hardly_matters(boot_seconds: float) -> None:
    """The scheduler assumes LAB_REPLACEMENT_SECONDS (50 s). A faster boot costs under 5 % over an exact estimate."""
    items = full_drill()
    overestimated = simulate_with_estimates(
        estimates=items,
        actual=items,
        workers=10,
        estimated_boot_seconds=LAB_REPLACEMENT_SECONDS,
        actual_boot_seconds=boot_seconds,
    )
    assert overestimated.seconds < 1.05 * simulate_unit_scheduler(items, workers=10, boot_seconds=boot_seconds).seconds


def test_underestimated_boot_time_delays_the_end() -> None:
    items = full_drill()
    underestimated = simulate_with_estimates(
        estimates=items, actual=items, workers=10, estimated_boot_seconds=BOOT_SECONDS, actual_boot_seconds=100
    )
    assert underestimated.seconds > 1.1 * simulate_unit_scheduler(items, workers=10, boot_seconds=100).seconds


def test_two_workers_boot_the_minimum_number_of_labs() -> None:
    """Each special shape is booted once, and the default shape once per worker."""
    run = simulate_unit_scheduler(full_drill(), workers=2)
    booted_shapes = [shape for worker in run.workers for shape in worker.booted_shapes]
    special_shapes = [shape for shape in SECONDS_BY_SHAPE if shape != DEFAULT_SHAPE]
    assert sorted(booted_shapes) == sorted([*special_shapes, DEFAULT_SHAPE, DEFAULT_SHAPE])


def test_workers_begin_with_the_lab_that_the_longest_units_need() -> None:
    """The four "workers=2" scenarios take 473 s together, more than those of any other special shape.

    The default shape has most of the work, so half of the workers begin with it.
    """
    run = simulate_unit_scheduler(full_drill(), workers=10)
    initial_shapes = [worker.booted_shapes[0] for worker in run.workers]
    assert initial_shapes[0] == "workers=2"
    assert initial_shapes.count(DEFAULT_SHAPE) == 5


def test_repeated_trials_of_one_scenario_are_spread_over_all_workers() -> None:
    run = simulate_unit_scheduler([ScenarioEstimate("managers=5", 148.7)] * 20, workers=10)
    assert [len(worker.run_indices) for worker in run.workers] == [2] * 10
    assert run.boot_count == 10


def test_idle_worker_takes_the_tail_of_another_unit_if_that_is_faster() -> None:
    """The second worker was expected to be busy for 1,900 s, but finishes after 10 s. It then takes the last of the
    first worker's four scenarios, because a boot costs far less than waiting for the other three.
    """
    estimates = [*[ScenarioEstimate("managers=5", 600)] * 4, ScenarioEstimate(DEFAULT_SHAPE, 1900)]
    actual = [*[ScenarioEstimate("managers=5", 600)] * 4, ScenarioEstimate(DEFAULT_SHAPE, 10)]
    run = simulate_with_estimates(estimates=estimates, actual=actual, workers=2)
    # The second worker ran its own scenario and the one that it took.
    assert [len(worker.run_indices) for worker in run.workers] == [3, 2]
    assert run.seconds < BOOT_SECONDS + 4 * 600


def test_idle_worker_takes_nothing_if_that_is_not_faster() -> None:
    """The first worker is idle after 200 s, but the second has only the scenario that it is already running."""
    run = simulate_unit_scheduler(
        [*[ScenarioEstimate("managers=5", 50)] * 4, ScenarioEstimate(DEFAULT_SHAPE, 300)], workers=2
    )
    assert [worker.booted_shapes for worker in run.workers] == [["managers=5"], [DEFAULT_SHAPE]]


def test_a_worker_that_dies_leaves_its_unit_to_the_one_that_replaces_it() -> None:
    """Item 0 kills the first worker. xdist starts a fourth, which takes the other two five-manager items."""
    items = [*[ScenarioEstimate("managers=5", 100)] * 3, *[ScenarioEstimate(DEFAULT_SHAPE, 100)] * 12]
    five_manager_unit = [0, 1, 2]
    without_crash = simulate_unit_scheduler(items, workers=3)
    assert without_crash.workers[0].run_indices[:3] == five_manager_unit

    run = simulate_unit_scheduler(items, workers=3, crashing=[0])
    assert run.crashed_node_ids == ["0"]
    crashed_worker, replacement = run.workers[0], run.workers[3]
    assert crashed_worker.run_indices == [0]
    assert replacement.run_indices[:2] == [1, 2]
    assert [worker.booted_shapes for worker in run.workers[:3]] == [["managers=5"], [DEFAULT_SHAPE], [DEFAULT_SHAPE]]


def test_requeued_item_goes_to_another_shape_if_its_worker_has_shut_down() -> None:
    """Another plugin can requeue a scenario with xdist's `mark_test_pending`. Here that is item 0, the only one of the
    default shape. Its worker is shutting down, so the five-manager worker must take it after its own items.
    """
    items = [ScenarioEstimate(DEFAULT_SHAPE, 400), *[ScenarioEstimate("managers=5", 100)] * 3]
    scheduler = unit_scheduler(2, by_node_id(items), BOOT_SECONDS)
    workers = [FakeWorker(SimpleNamespace(id=name)) for name in ("gw0", "gw1")]
    for worker in workers:
        scheduler.add_node(worker)
    for worker in workers:
        scheduler.add_node_collection(worker, [*by_node_id(items)])
    scheduler.schedule()
    # The worker with the default shape has only one item, so it has already been told to shut down.
    (default_worker,) = (worker for worker in workers if worker.shutting_down)
    (five_manager_worker,) = (worker for worker in workers if worker is not default_worker)
    shutdown_order = None  # the last entry in the queue of a worker that is shutting down
    assert [*default_worker.queue] == [0, shutdown_order]

    scheduler.mark_test_complete(default_worker, 0)
    scheduler.mark_test_pending("0")  # requeue item 0, by its node id
    # The five-manager worker finishes two of its three items, and so needs to know what follows the third.
    for index in (1, 2):
        scheduler.mark_test_complete(five_manager_worker, index)
    assert 0 in five_manager_worker.queue  # the requeued item


@pytest.mark.parametrize("workers", [1, 4, 10])
def test_every_item_starts_once_despite_worker_deaths(workers: int) -> None:
    items = full_drill()
    rng = random.Random(1)
    for _ in range(20):
        crashing = rng.sample(range(len(items)), 5)
        run = simulate_unit_scheduler(items, workers, crashing=crashing)
        assert sorted(run.crashed_node_ids) == sorted(str(index) for index in crashing)


@pytest.mark.parametrize("workers", [1, 2, 4, 8, 20])
@pytest.mark.parametrize("scenario_count", [0, 1, 7, 8, 16, 17, 40])
def test_every_item_starts_once_for_any_number_of_items(workers: int, scenario_count: int) -> None:
    """`simulate_run` asserts that every item ran exactly once."""
    simulate_unit_scheduler(full_drill()[:scenario_count], workers)


def test_items_without_estimates_are_assigned_in_file_order() -> None:
    """The first item of each worker is dealt in the workers' order, and the second in reverse."""
    items = [ScenarioEstimate(DEFAULT_SHAPE, 10)] * 9
    run = simulate_run(unit_scheduler(3, {}, BOOT_SECONDS), items)
    assert [worker.run_indices for worker in run.workers] == [[0, 5, 6], [1, 4, 7], [2, 3, 8]]


def ideal_run_time(durations: Sequence[float], workers: int) -> float:
    """Return the run time of longest-processing-time-first scheduling, without xdist's lookahead of one item."""
    finish_times = [0.0] * workers
    for duration in sorted(durations, reverse=True):
        heapq.heapreplace(finish_times, finish_times[0] + duration)  # give it to the worker that is free first
    return max(finish_times)


def random_duration(rng: random.Random) -> float:
    """Return a typical scenario's duration: 15 s, plus 20 s for each restart of the managers, plus noise."""
    restart_count = rng.choice([0, 0, 1, 1, 2, 2, 3, 6])
    return 15 + 20 * restart_count + rng.uniform(0, 15)


def mean_ratio_to_ideal(scenario_count: int, workers: int, *, has_estimates: bool = True) -> float:
    """Return the mean ratio to the ideal run time, over random sets of default-shape scenarios of 15 to 150 s."""
    rng = random.Random(1)
    ratios = []
    for _ in range(60):
        durations = [random_duration(rng) for _ in range(scenario_count)]
        items = [ScenarioEstimate(DEFAULT_SHAPE, each) for each in durations]
        estimates = by_node_id(items) if has_estimates else {}
        run = simulate_run(unit_scheduler(workers, estimates, BOOT_SECONDS), items)  # boots take no time here
        ratios.append(run.seconds / ideal_run_time(durations, workers))
    return sum(ratios) / len(ratios)


@pytest.mark.parametrize("workers", [2, 4, 6, 8])
@pytest.mark.parametrize("scenario_count", [60, 80])
def test_many_scenarios_of_one_shape_finish_close_to_the_ideal(scenario_count: int, workers: int) -> None:
    assert mean_ratio_to_ideal(scenario_count, workers) < 1.02


@pytest.mark.parametrize(
    ("scenario_count", "workers", "max_ratio"), [(9, 4, 1.12), (9, 6, 1.001), (12, 8, 1.001), (20, 6, 1.08)]
)
def test_few_scenarios_finish_close_to_the_ideal(scenario_count: int, workers: int, max_ratio: float) -> None:
    """`max_ratio` is nearly 1 where there are at most two items per worker, so all can be dealt at the start."""
    assert mean_ratio_to_ideal(scenario_count, workers) < max_ratio


def test_file_order_is_clearly_worse_than_the_ideal() -> None:
    """This shows that the comparisons above can fail."""
    assert mean_ratio_to_ideal(scenario_count=70, workers=8, has_estimates=False) > 1.08


def test_very_long_items_are_spread_over_the_workers() -> None:
    """By default xdist gives each worker a quarter of its share at once, so the first would get three of the four."""
    items = [*[ScenarioEstimate(DEFAULT_SHAPE, 400)] * 4, *[ScenarioEstimate(DEFAULT_SHAPE, 5)] * 76]
    xdist_default_run = simulate_run(load_scheduler(4, chunk=None), items)
    assert xdist_default_run.seconds > 3 * 400
    even_split_seconds = sum(item.seconds for item in items) / 4
    run = simulate_unit_scheduler(items, workers=4, boot_seconds=0)
    assert run.seconds == pytest.approx(even_split_seconds, rel=0.02)


def simulate_host_loss(items: Sequence[ScenarioEstimate], workers: int, loss: HostLoss) -> SimulatedRun:
    """Simulate a run in which a host is lost. `HostLoss` takes the numbers of that host's workers, and the time."""
    return simulate_run(unit_scheduler(workers, by_node_id(items), BOOT_SECONDS, loss), items, BOOT_SECONDS, loss=loss)


@pytest.mark.parametrize("lost_at", range(0, 500, 50))
def test_every_item_finishes_once_whenever_a_host_is_lost(lost_at: int) -> None:
    """`simulate_run` asserts that every item ran exactly once."""
    items = full_drill()
    loss = HostLoss(worker_numbers=range(5), at=lost_at)
    assert not simulate_host_loss(items, workers=10, loss=loss).crashed_node_ids
    assert loss.lost_workers


def test_late_host_loss_adds_detection_boot_and_rerun_time() -> None:
    """The host is lost at 110 s, during its 100 s scenario, and the loss is noticed 60 s later."""
    items = [ScenarioEstimate(DEFAULT_SHAPE, 100)] * 2
    loss = HostLoss(worker_numbers=range(1), at=110)
    rerun_seconds = 100
    run = simulate_host_loss(items, workers=2, loss=loss)
    assert run.seconds == loss.at + loss.noticed_after + BOOT_SECONDS + rerun_seconds


@pytest.mark.parametrize(
    ("seconds", "expected_by_spare"),
    [
        ([400, 390, 380], [[400], [390], [380]]),
        ([400, 390, 200, 190], [[400], [390], [200, 190]]),
        ([400, 390, 380, 30, 20, 10], [[400, 10], [390, 20], [380, 30]]),
    ],
    ids=["one each", "the two shortest share a worker", "the longest gets the shortest"],
)
def test_spare_workers_share_the_unfinished_scenarios_of_a_lost_host(
    seconds: list[int], expected_by_spare: list[list[int]]
) -> None:
    """`seconds` has the scenarios' durations, and `expected_by_spare` the durations that each spare worker runs."""
    items = [ScenarioEstimate(DEFAULT_SHAPE, each) for each in seconds]
    loss = HostLoss(worker_numbers=range(3), at=100)
    simulate_host_loss(items, workers=3, loss=loss)
    for spare, expected_seconds in zip(loss.spare_workers, expected_by_spare, strict=True):
        assert [seconds[index] for index in spare.run_indices] == expected_seconds


def test_no_work_is_reserved_for_a_spare_worker_that_has_exited() -> None:
    """The only worker is lost. Its replacement must get both items, and not leave one for an earlier spare."""
    items = [ScenarioEstimate(DEFAULT_SHAPE, 100)] * 2
    # A spare is a worker that is started to replace one on a lost host.
    exited_spare = FakeWorker(gateway=None, shutting_down=True)
    loss = HostLoss(worker_numbers=range(1), at=10, spare_workers=[exited_spare])
    new_spare = simulate_host_loss(items, workers=1, loss=loss).workers[-1]
    assert new_spare.run_indices == [0, 1]


def test_scheduling_cost_is_not_quadratic_in_the_workers() -> None:
    """Measured in function calls, which do not depend on the computer's load."""
    items = full_drill() * 5
    with cProfile.Profile() as profile:
        simulate_unit_scheduler(items, workers=80)
    call_count = sum(each.callcount for each in profile.getstats())
    assert call_count < 500 * len(items)
