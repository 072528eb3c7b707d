"""Elevators that answer calls, as mutable dataclasses in dicts.

A port of `Elevator` by Andrew Helwer, in specifications/MultiCarElevator of
https://github.com/tlaplus/Examples.
"""

from dataclasses import dataclass, field
from enum import Enum
from typing import NewType

from dscheck import Model, action, always, choose, param, require, var

Person = NewType("Person", str)
Car = NewType("Car", str)


class Direction(Enum):
    UP = "Up"
    DOWN = "Down"
    STATIONARY = "Stationary"


@dataclass(frozen=True)
class Call:
    floor: int
    direction: Direction


@dataclass
class PersonState:
    location: int | str  # a floor, or the name of a car
    destination: int
    waiting: bool = False


@dataclass
class CarState:
    floor: int
    direction: Direction = Direction.STATIONARY
    doors_open: bool = False
    buttons: set[int] = field(default_factory=set)

    def can_service(self, call: Call) -> bool:
        return call.floor == self.floor and call.direction == self.direction

    @property
    def next_floor(self) -> int:
        return self.floor + 1 if self.direction == Direction.UP else self.floor - 1


def direction_to(current: int, destination: int) -> Direction:
    return Direction.UP if destination > current else Direction.DOWN


class Elevator(Model):
    persons: int = param(2)
    elevators: int = param(2)
    floor_count: int = param(2)

    people: dict[Person, PersonState] = var({})
    cars: dict[Car, CarState] = var({})
    calls: set[Call] = var(set())

    def setup(self) -> None:
        self.floors = range(1, self.floor_count + 1)
        names = [f"p{i + 1}" for i in range(self.persons)]
        cars = [f"e{i + 1}" for i in range(self.elevators)]
        self.domain(Person, names)
        self.domain(Car, cars)
        self.people = {p: PersonState(choose(self.floors), choose(self.floors)) for p in names}
        self.cars = {e: CarState(choose(self.floors)) for e in cars}

    def people_waiting(self, floor: int, direction: Direction) -> list[PersonState]:
        return [
            person
            for person in self.people.values()
            if person.location == floor
            and person.waiting
            and direction_to(floor, person.destination) == direction
        ]

    def getting_on(self, e: Car) -> list[PersonState]:
        car = self.cars[e]
        return self.people_waiting(car.floor, car.direction)

    def getting_off(self, e: Car) -> list[PersonState]:
        return [p for p in self.people.values() if p.location == e and p.destination == self.cars[e].floor]

    def should_open(self, car: CarState) -> bool:
        return any(car.can_service(call) for call in self.calls) or car.floor in car.buttons

    @action
    def pick_new_destination(self, p: Person) -> None:
        person = self.people[p]
        require(not person.waiting and person.location in self.floors)
        person.destination = choose([f for f in self.floors if f != person.location])

    @action
    def call_elevator(self, p: Person) -> None:
        person = self.people[p]
        require(not person.waiting and person.location != person.destination)
        call = Call(person.location, direction_to(person.location, person.destination))
        if not any(car.can_service(call) and car.doors_open for car in self.cars.values()):
            self.calls.add(call)
        person.waiting = True

    @action
    def open_doors(self, e: Car) -> None:
        car = self.cars[e]
        require(not car.doors_open and self.should_open(car))
        car.doors_open = True
        car.buttons.discard(car.floor)
        self.calls.discard(Call(car.floor, car.direction))

    @action
    def enter(self, e: Car) -> None:
        car = self.cars[e]
        require(car.doors_open and car.direction != Direction.STATIONARY)
        boarding = self.getting_on(e)
        require(boarding)
        for person in boarding:
            person.location = e
            car.buttons.add(person.destination)

    @action
    def leave(self, e: Car) -> None:
        car = self.cars[e]
        require(car.doors_open)
        leaving = self.getting_off(e)
        require(leaving)
        for person in leaving:
            person.location = car.floor
            person.waiting = False

    @action
    def close_doors(self, e: Car) -> None:
        car = self.cars[e]
        require(car.doors_open and not self.getting_on(e) and not self.getting_off(e))
        car.doors_open = False

    @action
    def move(self, e: Car) -> None:
        car = self.cars[e]
        require(car.direction != Direction.STATIONARY and not car.doors_open)
        require(car.floor not in car.buttons)
        for call in self.calls:
            if car.can_service(call):
                require(any(other.can_service(call) for name, other in self.cars.items() if name != e))
        require(car.next_floor in self.floors)
        car.floor = car.next_floor

    @action
    def stop(self, e: Car) -> None:
        car = self.cars[e]
        require(not car.doors_open and not self.should_open(car))
        require(car.next_floor not in self.floors)
        car.direction = Direction.STATIONARY

    @action
    def dispatch(self) -> None:
        call = choose(self.calls)
        candidates = [
            name
            for name, car in self.cars.items()
            if car.direction == Direction.STATIONARY
            or (
                car.direction == call.direction
                and (car.floor == call.floor or direction_to(car.floor, call.floor) == call.direction)
            )
        ]
        require(candidates)
        # TLC's CHOOSE takes the first of the closest cars
        closest = self.cars[min(candidates, key=lambda name: (abs(self.cars[name].floor - call.floor), name))]
        if closest.direction == Direction.STATIONARY:
            closest.floor = call.floor
            closest.direction = call.direction

    @always
    def type_invariant(self) -> bool:
        return (
            all(
                (p.location in self.floors or p.location in self.cars)
                and p.destination in self.floors
                and isinstance(p.waiting, bool)
                for p in self.people.values()
            )
            and all(
                c.floor in self.floors and c.direction in (Direction.UP, Direction.DOWN) for c in self.calls
            )
            and all(
                car.floor in self.floors
                and isinstance(car.direction, Direction)
                and isinstance(car.doors_open, bool)
                and car.buttons <= set(self.floors)
                for car in self.cars.values()
            )
        )

    @always
    def buttons_have_riders(self, e: Car) -> bool:
        return all(
            any(p.location == e and p.destination == floor for p in self.people.values())
            for floor in self.cars[e].buttons
        )

    @always
    def riders_approach_destination(self, p: Person, e: Car) -> bool:
        person, car = self.people[p], self.cars[e]
        if person.location == e and car.floor != person.destination:
            return car.direction == direction_to(car.floor, person.destination)
        return True

    @always
    def no_ghost_calls(self) -> bool:
        return all(self.people_waiting(call.floor, call.direction) for call in self.calls)
