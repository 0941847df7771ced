/**
 * Keeps the last few minutes of this node's events and status samples in memory, for the dashboard. It takes a sample
 * every second, and whenever the role, term, leader or membership changes.
 */
import { Clock, Effect, Schedule, Stream } from "effect"
import type * as Raft from "effect-raft/Raft"
import { Alerts } from "./Alerts.ts"
import { HistoryBuffer } from "./HistoryBuffer.ts"
import * as NodeEvents from "./NodeEvents.ts"
import { type NodeEvent, type Sample, windowMillis } from "./page/Sample.ts"
import type { WriteLatency } from "./WriteLatency.ts"

/** Role changes can come in bursts. Beyond this limit the oldest samples are evicted. */
const maxSamples = 600

const maxEvents = 200

export class Recorder {
  readonly samples = new HistoryBuffer<Sample>()
  readonly events = new HistoryBuffer<NodeEvent>()
  readonly id: string

  constructor(id: string) {
    this.id = id
  }

  add(sample: Sample): void {
    for (const event of NodeEvents.between(this.id, this.samples.newest, sample)) this.events.add(event)
    this.events.evict((_, count) => count > maxEvents)
    this.samples.add(sample)
    this.samples.evict(({ at }, count) => at < sample.at - windowMillis || count > maxSamples)
  }
}

/** Samples the node's current state. */
const sampleOf = (raft: Raft.Raft["Service"], writes: Sample["writes"]) =>
  Effect.gen(function*() {
    const { last, leader = null, members, role, snapshot, term } = yield* raft.status
    const explanation = yield* raft.explain()
    const sample: Sample = {
      at: yield* Clock.currentTimeMillis,
      role,
      term,
      leader,
      ...(leader === null && { reasons: explanation.reasons }),
      last,
      snapshot,
      members: members.map(({ id, role }) => ({ id, role })),
      others: explanation.members.map(({ behind, heardAgo, id }) => ({
        id,
        behind,
        silence: Math.min(heardAgo, windowMillis)
      })),
      writes
    }
    return sample
  })

/** Records samples until the scope closes. */
export const make = Effect.fnUntraced(function*(raft: Raft.Raft["Service"], writeLatency: WriteLatency) {
  const recorder = new Recorder((yield* raft.status).id)
  const alerts = new Alerts(recorder.id)
  let since = yield* Clock.currentTimeMillis
  const record = (isRegular: boolean) =>
    Effect.gen(function*() {
      const intervalStart = since
      if (isRegular) since = yield* Clock.currentTimeMillis
      const before = recorder.samples.newest
      const sample = yield* sampleOf(raft, isRegular ? writeLatency.take(intervalStart) : null)
      recorder.add(sample)
      yield* alerts.check(before, sample)
    })
  const seconds = Stream.as(Stream.fromSchedule(Schedule.spaced("1 second")), true)
  const all = Stream.merge(Stream.as(raft.changes, false), seconds)
  yield* Effect.forkScoped(Stream.runForEach(all, record))
  return recorder
})
