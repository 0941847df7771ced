/** Generates random valid messages of every type. */
import type { Log, Membership, Message } from "effect-raft/engine"
import * as Entries from "effect-raft/Entries"
import type { Envelope } from "effect-raft/Transport"
import type { SeededRandom } from "../../../test/fixtures/SeededRandom.ts"

const tags = [
  "RequestPreVote",
  "PreVoteReply",
  "RequestVote",
  "VoteReply",
  "AppendEntries",
  "AppendReply",
  "TimeoutNow",
  "InstallSnapshot",
  "SnapshotReply",
  "RequestRead",
  "ReadReply",
  "Disowned"
] as const

const largest = Number.MAX_SAFE_INTEGER

/** The optional attributes of a member, each present at random. */
const randomTraits = (random: SeededRandom): Partial<Membership.Member> => ({
  ...(random.happens() && { metadata: { zone: random.pick(["", "ü"]) } }),
  ...(random.happens() && { priority: random.between(0, 3) }),
  ...(random.happens() && { isWitness: random.happens() }),
  ...(random.happens() && { incarnation: random.number() })
})

const randomMembership = (random: SeededRandom): Membership.Membership => {
  const some = <A>(items: ReadonlyArray<A>): ReadonlyArray<A> => items.filter(() => random.between(0, 1) === 1)
  const all = ["n1", "a", "🦀"].map((id) => ({
    ...randomTraits(random),
    id,
    address: random.pick(["", "host:1", "ü"])
  }))
  const members = some(all)
  const departing = some(all.filter((each) => !members.includes(each)))
  const present = members.map((each) => each.id)
  const outgoing = some([...members, ...departing].map((each) => each.id))
  return { members, departing, outgoing, voters: some(present), promoting: some(present) }
}

/**
 * Up to four runs of entries with increasing terms. A run is a membership, or 1 to 20 commands with or without
 * payloads.
 */
const randomEntries = (random: SeededRandom, first: number, term: number): Entries.Entries => {
  const batch = (from: number, at: number) => {
    if (random.between(0, 4) === 0) return Entries.membership(from, at, randomMembership(random))
    const payloads = Array.from({ length: random.between(1, 20) }, () => random.bytes(random.between(0, 30)))
    const commands = Entries.commands(from, at, payloads)
    return random.between(0, 4) === 0 ? Entries.withhold(commands) : commands
  }
  let entries = batch(first, term)
  for (let count = random.between(0, 4); count > 0; count--) {
    term += random.between(1, 4)
    entries = Entries.concat([entries, batch(Entries.last(entries) + 1, term)])
  }
  return entries
}

const randomRuns = (random: SeededRandom): ReadonlyArray<Log.Run> => {
  const runs: Array<Log.Run> = []
  let run = { start: random.between(1, 9), term: random.between(1, 9) }
  for (let count = random.between(0, 17); count > 0; count--) {
    runs.push(run)
    run = { start: run.start + random.between(1, 9), term: run.term + random.between(1, 9) }
  }
  return runs
}

const appendEntries = (random: SeededRandom, from: string): Envelope => {
  const previous = { term: random.between(0, 100), index: random.pick([0, 5, 2 ** 32, largest - 200]) }
  const entries = random.happens()
    ? undefined
    : randomEntries(random, previous.index + 1, previous.term + random.between(0, 2))
  const message: Message.AppendEntries = {
    _tag: "AppendEntries",
    from,
    term: (entries?.runs.at(-1)?.term ?? previous.term) + random.between(0, 3),
    previous,
    last: entries === undefined ? previous.index : Entries.last(entries),
    runs: entries?.runs ?? [],
    memberships: entries === undefined ? [] : Entries.memberships(entries) ?? [],
    commit: random.number(),
    sequence: random.number(),
    ...(random.happens() && { waivesLease: true })
  }
  return { message, entries }
}

const appendReply = (random: SeededRandom, from: string): Message.AppendReply => {
  const runs = randomRuns(random)
  return {
    _tag: "AppendReply",
    from,
    term: (runs.at(-1)?.term ?? 0) + random.number() % 2 ** 40,
    sequence: random.number(),
    accepted: random.happens(),
    match: random.number(),
    last: (runs.at(-1)?.start ?? 0) + random.between(0, 9),
    runs
  }
}

/** Half of the generated messages have no chunk. */
const installSnapshot = (random: SeededRandom, from: string): Envelope => {
  const bytes = random.happens() ? undefined : random.bytes(random.between(1, 200))
  const [offset, length] = [random.pick([0, 5, 2 ** 32, largest - 400]), bytes?.length ?? 0]
  const snapshot = {
    term: random.between(1, 100),
    index: Math.max(1, random.number()),
    membership: randomMembership(random),
    size: offset + length + random.between(0, 100),
    checksum: random.between(0, 2 ** 32)
  }
  const term = snapshot.term + random.between(0, 3)
  const sequence = random.number()
  const message = { _tag: "InstallSnapshot", from, term, snapshot, offset, length, sequence } as const
  return { message, entries: undefined, ...(bytes && { chunk: bytes }) }
}

const snapshotReply = (random: SeededRandom, from: string): Message.SnapshotReply => {
  const received = random.number()
  const progress = { offset: random.number(), received, stored: Math.min(received, random.number()) }
  return {
    _tag: "SnapshotReply",
    from,
    term: random.number(),
    sequence: random.number(),
    index: random.number(),
    ...progress
  }
}

export const randomEnvelope = (
  random: SeededRandom,
  from = random.pick(["n1", "a", "ein-längerer-Name", "🦀"])
): Envelope => {
  const tag = random.pick(tags)
  const term = random.number()
  const last = { term: Math.min(term, random.number()), index: random.number() }
  const withoutEntries = (message: Message.Message): Envelope => ({ message, entries: undefined })
  switch (tag) {
    case "RequestPreVote":
      return withoutEntries({ _tag: tag, from, term, last, round: random.between(0, 2 ** 32) })
    case "PreVoteReply":
      return withoutEntries({
        _tag: tag,
        from,
        term,
        round: random.between(0, 2 ** 32),
        granted: random.happens(),
        ...(random.happens() && { membership: randomMembership(random) })
      })
    case "RequestVote":
      return withoutEntries({ _tag: tag, from, term, last, isTransfer: random.happens() })
    case "VoteReply":
      return withoutEntries({ _tag: tag, from, term, granted: random.happens() })
    case "AppendEntries":
      return appendEntries(random, from)
    case "AppendReply":
      return withoutEntries(appendReply(random, from))
    case "TimeoutNow":
      return withoutEntries({ _tag: tag, from, term, last })
    case "InstallSnapshot":
      return installSnapshot(random, from)
    case "SnapshotReply":
      return withoutEntries(snapshotReply(random, from))
    case "RequestRead":
      return withoutEntries({
        _tag: tag,
        from,
        term,
        read: random.number(),
        round: random.number(),
        isLease: random.happens(),
        ...(random.happens() && { isOptimistic: true })
      })
    case "ReadReply":
      return withoutEntries({
        _tag: tag,
        from,
        term,
        read: random.number(),
        round: random.number(),
        index: random.number()
      })
    case "Disowned": {
      const incarnation = random.happens() ? undefined : random.number()
      return withoutEntries({ _tag: tag, from, term, reason: random.pick(["Incarnation", "Epoch"]), incarnation })
    }
  }
}
