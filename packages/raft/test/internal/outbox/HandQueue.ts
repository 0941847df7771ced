/** A queue whose commands are called by hand, with any time. */
import { Schema } from "effect"
import { Outbox } from "effect-raft"
import {
  operationsOf,
  type Reply,
  type Report,
  type Request,
  type Status
} from "../../../src/internal/outbox/exchange.ts"
import { guard } from "../../../src/internal/outbox/guard.ts"
import type { Stored } from "../../../src/internal/outbox/queue.ts"
import { workerModel } from "../../../src/internal/outbox/workerModel.ts"
import { using } from "../../../src/internal/primitives/handlerInputs.ts"

const schemas = { item: Schema.String, success: Schema.Void, error: Schema.Never, version: undefined }
const operations = operationsOf(schemas, workerModel)("jobs")

const request: Request = {
  token: 1,
  from: { id: 0, round: 0 },
  limit: 10_000,
  reports: [],
  concurrency: 10_000,
  isLast: false,
  suspects: { crashes: 2, turn: 1000 }
}

export class HandQueue {
  stored: Stored = Outbox.empty(Outbox.schema(Schema.String))
  hasLevel6 = true
  readonly outcomes: Array<object> = []

  /** Changes the queue as a handler of the application does. */
  write(now: number, change: (queue: Stored) => Stored): void {
    this.stored = using({ hasLevel6: this.hasLevel6 }, () => change(guard.before(this.stored, now)))
  }

  /** Returns the runs of the reply. */
  exchange(now: number, part: Partial<Request> = {}): Reply["runs"] {
    const handler = operations.handlerOf((state, outcome) => (this.outcomes.push(outcome), state))
    const [{ jobs }, { runs }]: [{ jobs: Stored }, Reply] = using(
      { hasLevel6: this.hasLevel6 },
      () => Reflect.apply(handler, undefined, [{ jobs: this.stored }, { ...request, ...part }, undefined, now])
    )
    this.stored = jobs
    return runs
  }

  /** Returns the claimed items. */
  claim(now: number, part?: Partial<Request>): ReadonlyArray<unknown> {
    return this.exchange(now, part).map(({ item }) => item)
  }

  wait(now: number): Status["wait"] {
    const status: Status = Reflect.apply(operations.queryHandler, undefined, [{ jobs: this.stored }, {}, 0, now])
    return status.wait
  }
}

type Claim = Pick<Report, "id" | "round">

export const succeeded = ({ id, round }: Claim): Report => ({ _tag: "Success", id, round, value: undefined })

export const failed = (delay: number | null) => ({ id, round }: Claim): Report => (
  { _tag: "Failure", id, round, cause: "down", delay }
)
