/**
 * A simulation plan: the nodes, the clients and the fault schedule. A plan is generated from a seed, and has a text
 * form that can be edited and run again:
 *
 *     seed 17 nodes 3 spares 0 clients 3 until 9000 …
 *     at 1200 crash leader 4 for 700
 *     at 2100 cut n1,n2 0 for 300
 *
 * A target is a node's ID, `leader`, or `follower`, which is the first node that does not lead.
 *
 * A fault line has the start time in milliseconds, the kind, the targets, an amount and the duration. `kinds` documents
 * each amount. A generated plan uses only some kinds, at varying rates, because many concurrent faults mask bugs that a
 * few would expose. It never exceeds the faults that the protocol tolerates.
 */
import { SeededRandom } from "./SeededRandom.ts"

/** The fault kinds, each with its maximum amount. */
export const kinds = {
  /** Partitions the targets from the other nodes. If the amount is 1, each side is falsely reported down. */
  partition: 1,
  /** Drops messages from the first node to the second. */
  cut: 0,
  /** Partitions two nodes from each other. All other nodes still reach both. The amount is as above. */
  sever: 1,
  /** Drops, duplicates, delays and reorders messages. The amount is the intensity in percent. */
  flaky: 100,
  /** Flips a bit in this percentage of messages. */
  garble: 30,
  /** Cuts the machine's power after this many more disk calls. */
  crash: 12,
  /** Cuts the power of all machines simultaneously. */
  blackout: 0,
  /** Cuts the machine's power permanently. Only the plans of `drawLoss` have it. */
  lose: 0,
  /** Kills the process after this many scheduler steps. Its unsynced writes survive. */
  kill: 20,
  /** Shuts the process down gracefully. */
  stop: 0,
  /** Performs a rolling restart. */
  roll: 0,
  /** Pauses the process. */
  pause: 0,
  /** Suspends the machine, which also stops its monotonic clock. */
  suspend: 0,
  /** Steps the wall clock: back by the amount in seconds in the lower half of the range, forward in the upper half. */
  jump: 7200,
  /** Speeds up the clocks by this many tenths of a percent, within the allowed drift. */
  drift: 90,
  /** Delays writes and fsyncs by up to this many milliseconds. */
  slow: 200,
  /** Blocks all disk calls. */
  stall: 0,
  /** Fails one read, after this many more reads. An odd amount fails every read for the duration instead. */
  readfails: 10,
  /** These two fail one call, after this many more calls of its kind. */
  writefails: 20,
  syncfails: 20,
  /** Fails writes with ENOSPC. */
  full: 0,
  /** Flips one bit of durable data: while the node runs if the amount is 1, while it is down if 0. */
  flip: 1,
  /** Overwrites one sector of durable data with another. */
  misdirect: 1,
  /** Transfers leadership to the node. */
  transfer: 0,
  /** Takes a snapshot on the node. */
  snapshot: 0,
  /** Changes the membership. The amount selects the kind of change. */
  change: 5
} as const

export type Kind = keyof typeof kinds

export interface Fault {
  readonly at: number
  readonly kind: Kind
  readonly on: ReadonlyArray<string>
  readonly amount: number
  readonly duration: number
}

export interface Settings {
  readonly seed: number
  readonly nodes: number
  /** The number of nodes that are not members initially. */
  readonly spares: number
  readonly clients: number
  /** The time at which all faults end, in milliseconds. */
  readonly until: number
  readonly latency: number
  readonly segment: number
  readonly snapshots: number
  readonly kept: number
  readonly chunk: number
  /** The request timeout in milliseconds. */
  readonly request: number
  /** 1 if followers forward commands to the leader. */
  readonly forwards: number
  /** 1 if the last initial member is a witness. */
  readonly witnesses: number
  /** 1 if the last initial member has priority 0. */
  readonly passive: number
  /** 1 if clients use lease reads. The leader then vouches for no entry with a commit notice. */
  readonly leases: number
}

export interface Plan {
  readonly settings: Settings
  readonly faults: ReadonlyArray<Fault>
}

const isKind = (word: string): word is Kind => Object.hasOwn(kinds, word)
const all = Object.keys(kinds).filter(isKind).filter((kind) => kind !== "lose")

/** These faults expose the most bugs, so they are chosen more often. */
const frequent: ReadonlySet<Kind> = new Set(["crash", "blackout", "partition", "suspend", "snapshot"])

/** Picks a duration: about half are brief, and the others last up to several election timeouts. */
const duration = (
  kind: Kind,
  random: SeededRandom
): number => (random.happens(kind === "suspend" ? 0.2 : 0.5) ? random.between(20, 300) : random.between(300, 2500))

const targets = (
  kind: Kind,
  initialMembers: ReadonlyArray<string>,
  spares: ReadonlyArray<string>,
  random: SeededRandom
) => {
  const shuffled = random.shuffled(initialMembers)
  const one = shuffled.slice(0, 1)
  switch (kind) {
    case "partition":
      if (random.happens(0.4)) return ["leader"]
      return shuffled.slice(0, random.between(1, initialMembers.length - 1))
    case "cut":
    case "sever":
      return shuffled.slice(0, 2)
    case "flaky":
    case "garble":
    case "blackout":
    case "roll":
      return []
    case "change":
    case "transfer":
      return random.shuffled([...initialMembers, ...spares]).slice(0, 1)
    case "drift":
    case "flip":
    case "misdirect":
      return one
    default:
      return random.happens(0.5) ? ["leader"] : one
  }
}

const idsOf = (from: number, count: number): ReadonlyArray<string> =>
  Array.from({ length: count }, (_, index) => `n${from + index}`)

export const initialMembers = ({ nodes }: Settings): ReadonlyArray<string> => idsOf(1, nodes)
export const isWitness = (settings: Settings, id: string): boolean =>
  settings.witnesses === 1 && id === initialMembers(settings).at(-1)
export const traitsOf = (settings: Settings, id: string): { readonly isWitness?: true; readonly priority?: 0 } => {
  if (isWitness(settings, id)) return { isWitness: true }
  return settings.passive === 1 && id === initialMembers(settings).at(-1) ? { priority: 0 } : {}
}
export const spares = ({ nodes, spares }: Settings): ReadonlyArray<string> => idsOf(nodes + 1, spares)

/**
 * Corruption can remove a node permanently and must affect only a minority, so it is never combined with membership
 * changes.
 */
const tolerable = (chosen: ReadonlyArray<Kind>, random: SeededRandom): ReadonlyArray<Kind> => {
  const damages = chosen.filter((kind) => kind === "flip" || kind === "misdirect")
  if (damages.length === 0) return chosen
  return random.happens(0.5)
    ? chosen.filter((kind) => kind !== "flip" && kind !== "misdirect")
    : chosen.filter((kind) => kind !== "change")
}

const drawFaults = (seed: number): Plan => {
  const random = new SeededRandom(seed)
  const share = random.pick(0.1, 0.2, 0.35)
  const some = tolerable(all.filter((kind) => random.happens(share + (frequent.has(kind) ? 0.2 : 0))), random)
  const chosen = some.length === 0 ? [random.pick("crash", ...all)] : some
  const isDamaged = chosen.includes("flip") || chosen.includes("misdirect")
  const nodes = random.pick(3, 3, 3, 5)
  const settings: Settings = {
    seed,
    nodes,
    spares: isDamaged ? (nodes - 1) / 2 : chosen.includes("change") ? random.between(0, 2) : 0,
    clients: random.between(1, 3),
    until: random.between(3000, 9000),
    latency: random.pick(0, 1, 4, 15),
    segment: random.pick(5000, 8192, 20_000),
    snapshots: random.pick(10, 30, 100, 1000),
    kept: random.pick(1, 5, 30),
    chunk: random.pick(64, 200, 1000, 100_000),
    request: random.pick(300, 800, 2000),
    forwards: seed % 2,
    // No witness with corruption: entries held only by a witness and a lost disk would be unrecoverable.
    witnesses: isDamaged || seed % 3 > 0 ? 0 : 1,
    passive: 0,
    leases: seed % 4 === 1 ? 0 : 1
  }
  const gap = random.pick(150, 400, 1000)
  const drifting = random.happens(0.7) ? initialMembers(settings) : []
  const faults: Array<Fault> = drifting.map((id) => {
    return { at: 0, kind: "drift", on: [id], amount: random.between(0, kinds.drift), duration: 0 }
  })
  let damages = (nodes - 1) / 2
  for (let at = random.between(0, 2 * gap); at < settings.until; at += random.between(0, 2 * gap)) {
    const kind = random.pick(chosen[0] ?? "crash", ...chosen.slice(1))
    if ((kind === "flip" || kind === "misdirect") && damages-- <= 0) continue
    const on = targets(kind, initialMembers(settings), spares(settings), random)
    const amount = kind === "partition" || kind === "sever" ? at % 2 : random.between(0, kinds[kind])
    faults.push({ at, kind, on, amount, duration: duration(kind, random) })
  }
  return { settings, faults }
}

/**
 * A plan that loses one of three machines permanently, usually the leader, while the follower lags. The third member
 * usually cannot lead. The follower is less than an election timeout behind, so the survivors must elect a leader that
 * has every acknowledged command.
 */
export const drawLoss = (seed: number): Plan => {
  const random = new SeededRandom(seed)
  const third = random.pick("witness", "witness", "passive", "full")
  const at = random.between(2500, 3000)
  const lag = random.between(0, 200)
  const settings: Settings = {
    ...drawFaults(seed).settings,
    nodes: 3,
    spares: 0,
    clients: random.between(2, 4),
    until: at + 1000,
    latency: random.pick(0, 1, 4),
    forwards: 1,
    witnesses: third === "witness" ? 1 : 0,
    passive: third === "passive" ? 1 : 0,
    leases: 0
  }
  const faults: ReadonlyArray<Fault> = [
    { at: 1200, kind: "transfer", on: [random.pick("n1", "n2")], amount: 0, duration: 0 },
    { at: at - 800, kind: "slow", on: ["follower"], amount: random.between(0, 15), duration: 800 },
    { at: at - lag, kind: "cut", on: random.shuffled(["leader", "follower"]), amount: 0, duration: lag + 20 },
    { at, kind: "lose", on: [random.pick("leader", "leader", "leader", "follower")], amount: 0, duration: 0 }
  ]
  return { settings, faults }
}

/** The plan of a seed. One in eight loses a machine. */
export const draw = (seed: number): Plan => seed % 8 === 7 ? drawLoss(seed) : drawFaults(seed)

export const print = ({ faults, settings }: Plan): string =>
  [
    Object.entries(settings).map(([name, value]) => `${name} ${value}`).join(" "),
    ...faults.map(({ amount, at, kind, duration, on }) =>
      `at ${at} ${kind} ${on.length === 0 ? "all" : on.join(",")} ${amount} for ${duration}`
    )
  ].join("\n")

/** Parses a plan. Throws if it is invalid. */
export const parse = (text: string): Plan => {
  const [head = "", ...lines] = text.split("\n").map((line) => line.trim()).filter((line) => line !== "")
  const words = head.split(" ")
  const number = (word: string | undefined, what: string): number => {
    const value = Number(word)
    if (word === undefined || word === "" || !Number.isFinite(value)) {
      throw new Error(`${what} is not a number: ${word}`)
    }
    return value
  }
  const setting = (name: keyof Settings, fallback?: number): number => {
    const index = words.indexOf(name)
    if (index < 0 && fallback === undefined) throw new Error(`the first line is missing the setting ${name}`)
    return index < 0 && fallback !== undefined ? fallback : number(words[index + 1], name)
  }
  const settings: Settings = {
    seed: setting("seed"),
    nodes: setting("nodes"),
    spares: setting("spares"),
    clients: setting("clients"),
    until: setting("until"),
    latency: setting("latency"),
    segment: setting("segment"),
    snapshots: setting("snapshots"),
    kept: setting("kept"),
    chunk: setting("chunk"),
    request: setting("request"),
    forwards: setting("forwards", 0),
    witnesses: setting("witnesses", 0),
    passive: setting("passive", 0),
    leases: setting("leases", 1)
  }
  const faults = lines.map((line): Fault => {
    const [, at, kind = "", on = "", amount, , duration] = line.split(" ")
    if (!isKind(kind)) throw new Error(`unknown fault kind ${kind}`)
    return {
      at: number(at, "the time"),
      kind,
      on: on === "all" ? [] : on.split(","),
      amount: number(amount, "the amount"),
      duration: number(duration, "the duration")
    }
  })
  return { settings, faults }
}
