/** Runs local and remote clients of the stores' services under crashes, network partitions and slow disks. */
import { TestCluster } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import type { TestContext } from "vitest"
import * as Seeds from "../../../test/fixtures/Seeds.ts"
import * as RunCounts from "../../testing/test/RunCounts.ts"
import { Mailboxes } from "../src/internal/cluster/service/mailboxesService.ts"
import { Keys } from "../src/internal/keyValue/keysService.ts"
import { Queues } from "../src/internal/queue/queuesService.ts"

/** Long enough that no lease expires during a run. */
const lease = 3_600_000

const oneOf = <A>(...choices: ReadonlyArray<A>) =>
  Effect.map(Random.nextIntBetween(0, choices.length - 1), (index) => choices[index] ?? assert.fail())

/** Sets a value, or changes it with compare-and-swap as `modify` does. */
interface Change {
  readonly key: string
  /** Empty to set the value unconditionally. */
  readonly before: string
  readonly after: string
}

const toValue = (text: string) => ({ text, isBinary: false })

const keys: TestCluster.Subject<Keys, Keys["Service"], string, Change, boolean> = {
  service: Keys,
  layer: Keys.layer,
  model: {
    initial: "",
    apply: (state, { after, before }) => before === "" || state === before ? [after, true] : [state, false],
    keyOf: ({ key }) => key,
    isRead: (_, isReplaced) => isReplaced === false,
    isBlind: ({ before }) => before === ""
  },
  action: Effect.all({ key: oneOf("a", "b"), before: oneOf("", "1", "2", "3"), after: oneOf("1", "2", "3") }),
  perform: Effect.fnUntraced(function*(service, { after, before, key }) {
    if (before === "") return yield* Effect.as(service.Set({ key, value: toValue(after) }), true)
    return (yield* service.Replace({ key, before: toValue(before), after: toValue(after) })).isReplaced
  })
}

/** A runner acquires or releases a shard lock. */
interface Locking {
  readonly shard: string
  readonly address: string
  readonly isRelease: boolean
}

const locks: TestCluster.Subject<Mailboxes, Mailboxes["Service"], string, Locking, boolean> = {
  service: Mailboxes,
  layer: Mailboxes.layer,
  model: {
    initial: "",
    apply: (owner, { address, isRelease }) => {
      if (isRelease) return [owner === address ? "" : owner, false]
      return owner === "" || owner === address ? [address, true] : [owner, false]
    },
    keyOf: ({ shard }) => shard
  },
  action: Effect.all({ shard: oneOf("g:1", "g:2"), address: oneOf("a", "b"), isRelease: oneOf(true, false) }),
  perform: (service, { address, isRelease, shard }) =>
    isRelease
      ? Effect.as(service.Release({ address, shard }), false)
      : Effect.map(service.Acquire({ address, shards: [shard], millis: lease }), (held) => held.length > 0)
}

/** Offers a new element, or takes the first one. */
interface Move {
  readonly queue: string
  readonly name: string
  readonly isOffer: boolean
}

const queues: TestCluster.Subject<Queues, Queues["Service"], string, Move, string> = {
  service: Queues,
  layer: Queues.layer,
  model: {
    initial: "",
    apply: (line, { isOffer, name }) => {
      if (isOffer) return [`${line}${name} `, ""]
      const [first = "", ...others] = line.split(" ")
      return [others.join(" "), first]
    },
    keyOf: ({ queue }) => queue
  },
  action: Effect.all({
    queue: oneOf("p", "q", "r", "s"),
    name: Effect.map(Random.nextInt, String),
    isOffer: oneOf(true, false)
  }),
  perform: (service, { isOffer, name, queue }) =>
    isOffer
      ? Effect.as(service.Offer({ queue, id: name, text: "", delay: 0, isRenewable: false }), "")
      : Effect.map(service.Take({ queue, ticket: name, maxAttempts: 9, lease }), (taken) => taken?.id ?? "")
}

const run = async <Self, Service, State, Action, Result>(
  { task }: TestContext,
  subject: TestCluster.Subject<Self, Service, State, Action, Result>
) => {
  const seeds = Seeds.several(2, 5)
  let count = 0
  for (const seed of seeds) {
    const options = { seed, clients: 1, outside: 1, pages: 1, faults: 4 }
    const report = await TestCluster.runPromise(subject, options)
    const { operations, verdict, why } = report
    RunCounts.record(task, report)
    assert.strictEqual(verdict, "good", `seed ${seed}: ${why}`)
    count += operations.length
  }
  assert.isAbove(count, Seeds.amount(50, 50, 20))
}

describe("under faults", () => {
  it("key updates are linearizable", (test) => run(test, keys))
  it("a lock never has two owners", (test) => run(test, locks))
  it("each queue element is taken once, in order", (test) => run(test, queues))
})
