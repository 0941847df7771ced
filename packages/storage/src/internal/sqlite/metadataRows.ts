/**
 * A node's metadata, which is everything except entries and snapshot data. It has three rows. `owner` never changes.
 * `beginning` changes with the compaction boundary and the snapshot. `progress` changes with every write. A fourth row,
 * `alarms`, is added at the first alarm.
 */
import { Log, type State as Engine } from "effect-raft/engine"
import * as MembershipCodec from "effect-raft/MembershipCodec"
import * as Recovery from "effect-raft/Recovery"
import * as Text from "effect-raft/shared/Text"
import { Corrupt, type Damaged, type Identity } from "effect-raft/Storage"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type { Statement } from "./database.ts"
import type { Row } from "./statements.ts"
import * as Tables from "./tables.ts"

export interface State {
  readonly recovered: Engine.Recovered
  /** Describes the data lost to corruption. A write with `isRepaired` clears it. */
  readonly damaged: Damaged | undefined
  /** The ID under which the current snapshot's blocks are stored. 0 if there is none. */
  readonly number: number
  /** When the snapshot became current, in Unix milliseconds. Undefined if an older version stored it. */
  readonly since?: number | undefined
}

/** The membership is nested JSON, which `MembershipCodec` validates. */
const boundaryFields = { index: Schema.Natural, term: Schema.Natural, membership: Schema.Json }

const Reach = { last: Schema.Natural, lastTerm: Schema.Natural, term: Schema.Natural }

const Owner = Schema.fromJsonString(Schema.Struct({
  cluster: Schema.String,
  node: Schema.String,
  incarnation: Schema.Int
}))

/** The term and vote, and the end of the log. */
const Progress = Schema.fromJsonString(Schema.Struct({ ...Reach, votedFor: Schema.NullOr(Schema.String) }))

/** The start of the log, the current snapshot, and any unrepaired corruption. */
const Beginning = Schema.fromJsonString(Schema.Struct({
  boundary: Schema.Struct(boundaryFields),
  snapshot: Schema.NullOr(
    Schema.Struct({
      ...boundaryFields,
      size: Schema.Natural,
      checksum: Schema.Natural,
      number: Schema.Natural,
      since: Schema.optionalKey(Schema.Natural)
    })
  ),
  damaged: Schema.NullOr(
    Schema.Struct({ ...Reach, path: Schema.String, offset: Schema.Int, detail: Schema.String })
  )
}))

const encodeOwner = Schema.encodeSync(Owner)
const encodeProgress = Schema.encodeSync(Progress)
const encodeBeginning = Schema.encodeSync(Beginning)

export const owner = ({ cluster, incarnation, node }: Identity): Statement =>
  Tables.putFact("owner", encodeOwner({ cluster, incarnation, node }))

export const progress = ({ recovered }: State): Statement => {
  const votedFor = recovered.hardState.votedFor ?? null
  return Tables.putFact("progress", encodeProgress({ ...Recovery.reachOf(recovered), votedFor }))
}

export const beginning = ({ damaged, number, recovered: { log, snapshot }, since }: State): Statement => {
  const value = {
    boundary: encodeBoundary(log.boundary),
    snapshot: snapshot === undefined
      ? null
      : {
        ...encodeBoundary(snapshot),
        size: snapshot.size,
        checksum: snapshot.checksum,
        number,
        ...(since !== undefined && { since })
      },
    damaged: damaged === undefined ? null : encodeDamaged(damaged)
  }
  return Tables.putFact("beginning", encodeBeginning(value))
}

const encodeBoundary = ({ index, membership, term }: Log.Boundary) => {
  const json: Schema.Json = JSON.parse(Text.decode(MembershipCodec.encode(membership)))
  return { index, term, membership: json }
}

const encodeDamaged = ({ found: { detail, offset, path }, last, lastTerm, term }: Damaged) => ({
  last,
  lastTerm,
  term,
  path,
  offset,
  detail
})

export const alarms = (text: string): Statement => Tables.putFact("alarms", text)

/** Returns the serialized alarms, or an empty string if their row is corrupt. */
export const alarmsIn = (rows: ReadonlyArray<Row>): string | undefined => {
  const row = rows.find((each) => each["name"] === "alarms")
  return row && (Tables.valueIn(row) ?? "")
}

/** The decoded metadata, with the last term and log position (`reach`). */
export interface Metadata {
  readonly owner: Identity
  readonly state: State
  readonly reach: Recovery.Reach
}

const decodeRow = <A>(rows: ReadonlyArray<Row>, name: string, schema: Schema.Decoder<A>): A | undefined => {
  const row = rows.find((each) => each["name"] === name)
  return row && Option.getOrUndefined(Schema.decodeUnknownOption(schema)(Tables.valueIn(row)))
}

/** Returns the owner, even if another row is corrupt. */
export const ownerIn = (rows: ReadonlyArray<Row>): Identity | undefined => decodeRow(rows, "owner", Owner)

/** Returns undefined if a row is corrupt or missing. */
export const decode = (rows: ReadonlyArray<Row>): Metadata | undefined => {
  const identity = ownerIn(rows)
  const reach = decodeRow(rows, "progress", Progress)
  const start = decodeRow(rows, "beginning", Beginning)
  const boundary = start && decodeBoundary(start.boundary)
  const snapshot = start?.snapshot ? decodeBoundary(start.snapshot) : undefined
  if (identity === undefined || reach === undefined || boundary === undefined) return undefined
  if (start === undefined || (start.snapshot !== null && snapshot === undefined)) return undefined
  const { checksum = 0, number = 0, since, size = 0 } = start.snapshot ?? {}
  const recovered = {
    hardState: { term: reach.term, votedFor: reach.votedFor ?? undefined },
    log: Log.beginAt(Log.empty(), boundary),
    ...(snapshot && { snapshot: { ...snapshot, size, checksum } })
  }
  const damaged = start.damaged === null ? undefined : decodeDamaged(start.damaged)
  return { owner: identity, state: { recovered, damaged, number, since }, reach }
}

const decodeBoundary = (
  { index, membership: json, term }: ReturnType<typeof encodeBoundary>
): Log.Boundary | undefined => {
  const membership = MembershipCodec.decode(Text.encode(JSON.stringify(json)))
  return membership && { index, term, membership }
}

const decodeDamaged = ({ detail, last, lastTerm, offset, path, term }: ReturnType<typeof encodeDamaged>): Damaged => ({
  last,
  lastTerm,
  term,
  found: new Corrupt({ path, offset, detail })
})
