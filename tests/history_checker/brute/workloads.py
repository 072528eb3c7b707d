"""The rules of Jepsen's workloads, by their definitions. Each returns whether the operations violate it."""

from itertools import combinations, permutations, product


def precedes(one, other):
    return one.outcome == "ok" and one.returned < other.invoked


def select(operations, function, *outcomes):
    return [one for one in operations if one.function == function and one.outcome in outcomes]


def violates_set_full(operations):
    reads, adds = select(operations, "read", "ok"), select(operations, "add", "ok", "info")
    if any(element not in [add.argument for add in adds] for read in reads for element in read.result):
        return True
    earlier = [one for one in (*reads, *adds) if reads and precedes(one, reads[-1])]
    known = [element for one in earlier for element in (one.result if one in reads else [one.argument])]
    return any(element not in reads[-1].result for element in known)


def violates_counter(operations):
    for read in select(operations, "read", "ok"):
        adds = [add for add in select(operations, "add", "ok", "info") if not precedes(read, add)]
        choices = [[add.argument] if precedes(add, read) else [0, add.argument] for add in adds]
        sums = [sum(choice) for choice in product(*choices)]
        if not min(sums) <= read.result <= max(sums):
            return True
    return False


def violates_monotonic(operations):
    def may_follow(earlier, later):
        is_rising = all(value <= later.result.get(key, value) for key, value in earlier.result.items())
        return is_rising and not precedes(later, earlier)

    orders = permutations(select(operations, "read", "ok"))
    return not any(all(may_follow(*pair) for pair in combinations(order, 2)) for order in orders)


def violates_long_fork(operations):
    seen = [{key for _, key, value in read.micro if value} for read in select(operations, "read", "ok")]
    return any(one - other and other - one for one, other in combinations(seen, 2))
