/** The callers that wait until this node's state hash matches a quorum's. */
import * as Effect from "effect/Effect"
import type { Index } from "../../../engine/data/LogPosition.ts"

interface Waiter {
  readonly index: Index
  readonly machine: string
  readonly resume: (isAgreed: boolean) => void
}

export class AgreementWaiters {
  private readonly waiters = new Set<Waiter>()

  get isEmpty(): boolean {
    return this.waiters.size === 0
  }

  /** Waits for an agreement at or after `index`. Returns false if the state diverges first. */
  wait(index: Index, machine: string, onWaiting: () => void): Effect.Effect<boolean> {
    return Effect.callback((resume) => {
      const waiter: Waiter = { index, machine, resume: (isAgreed) => resume(Effect.succeed(isAgreed)) }
      this.waiters.add(waiter)
      onWaiting()
      return Effect.sync(() => void this.waiters.delete(waiter))
    })
  }

  /** Resumes the waiters whose index the last agreement of their state machine has reached. */
  resumeAgreed(lastAgreement: (machine: string) => Index): void {
    for (const waiter of [...this.waiters].filter(({ index, machine }) => index <= lastAgreement(machine))) {
      this.waiters.delete(waiter)
      waiter.resume(true)
    }
  }

  rejectAll(): void {
    const waiters = [...this.waiters]
    this.waiters.clear()
    for (const { resume } of waiters) resume(false)
  }
}
