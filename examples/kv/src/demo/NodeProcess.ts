/** A demo node's process, which can be killed, restarted, paused and resumed. */
import { Deferred, Effect, Scope } from "effect"
import * as Child from "../Child.ts"
import type { Process } from "../page/ServerEvents.ts"

export class NodeProcess {
  readonly id: string
  state: Process["state"] = "running"
  /** Whether the process was killed from the dashboard. */
  isKilled = false
  #child: Child.Child
  readonly #start: Effect.Effect<Child.Child>
  #restarted = Deferred.makeUnsafe<void>()

  private constructor(start: Effect.Effect<Child.Child>, child: Child.Child) {
    this.id = child.id
    this.#start = start
    this.#child = child
  }

  /** Starts a node that runs until the scope closes. */
  static readonly make = Effect.fnUntraced(function*(id: string, args: ReadonlyArray<string>) {
    const start = Effect.provideService(Child.start(id, args), Scope.Scope, yield* Effect.scope)
    return new NodeProcess(start, yield* start)
  })

  /** The current or most recent process. */
  get child(): Child.Child {
    return this.#child
  }

  /** Calls `onEnd` each time the process exits, and starts it again after `restart`. */
  watch<E>(onEnd: (end: Child.Ended) => Effect.Effect<void, E>): Effect.Effect<never, E> {
    return Effect.gen({ self: this }, function*() {
      while (true) {
        const end = yield* this.#child.ended
        this.#restarted = Deferred.makeUnsafe()
        this.state = "ended"
        yield* onEnd(end)
        yield* Deferred.await(this.#restarted)
        this.#child = yield* this.#start
        this.isKilled = false
        this.state = "running"
      }
    })
  }

  kill(): void {
    this.isKilled = true
    this.#child.signal("SIGKILL")
  }

  restart(): void {
    Deferred.doneUnsafe(this.#restarted, Effect.void)
  }

  pause(): void {
    if (this.state !== "running") return
    this.state = "paused"
    this.#child.signal("SIGSTOP")
  }

  resume(): void {
    if (this.state !== "paused") return
    this.state = "running"
    this.#child.signal("SIGCONT")
  }
}
