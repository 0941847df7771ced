import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { AgreementWaiters } from "../../../../src/internal/checks/divergence/agreementWaiters.ts"

const wait = (waiters: AgreementWaiters, index: number, machine: string) =>
  Effect.forkChild(waiters.wait(index, machine, () => {}), { startImmediately: true })

it.effect("an agreement confirms only its own state machine, up to its index", () =>
  Effect.gen(function*() {
    const waiters = new AgreementWaiters()
    const fibers = yield* Effect.all([wait(waiters, 5, "a"), wait(waiters, 6, "a"), wait(waiters, 5, "b")])
    waiters.resumeAgreed((machine) => machine === "a" ? 5 : 4)
    waiters.rejectAll()
    assert.deepStrictEqual(yield* Effect.forEach(fibers, Fiber.join), [true, false, false])
    assert.isTrue(waiters.isEmpty)
  }))

it.effect("a confirmed or interrupted caller no longer waits, so that urgent checks end", () =>
  Effect.gen(function*() {
    const waiters = new AgreementWaiters()
    yield* wait(waiters, 5, "a")
    yield* Fiber.interrupt(yield* wait(waiters, 6, "a"))
    assert.isFalse(waiters.isEmpty)
    waiters.resumeAgreed(() => 5)
    assert.isTrue(waiters.isEmpty)
  }))
