/**
 * Runs golden scripts: commands for a simulated cluster, each followed by its output.
 *
 *     > timeout n1
 *     n1@2 follower last=5@1 commit=0 vote=- ⇨ n1@2 pre-candidate last=5@1 commit=0 vote=-
 *     n1@2 → n2 RequestPreVote last=5@1
 *
 * Scripts are deterministic. To use a script as a test, check that `run` returns its text unchanged. To update the
 * expected output, save the result of `run`. A line that starts with `✗` reports an invariant violation or an invalid
 * command. `internal/script/commands.ts` lists the commands.
 *
 * @stability experimental
 */
import { Describe, Log, type Membership, type Message, type Output, type State } from "effect-raft/engine"
import * as Realms from "effect-raft/shared/Realms"
import * as EngineCluster from "./EngineCluster.ts"
import { commands, type Stage } from "./internal/script/commands.ts"
import { parseArguments } from "./internal/script/notation.ts"

/**
 * Formats a node's state. The membership appears only after it has changed. A confirmed cluster ID and a pending
 * leadership transfer appear if present.
 */
const describeState = (state: State.State, initial: Membership.Membership | undefined): string => {
  const { log, transfer } = state
  const current = Describe.members(Log.membership(log))
  const isInitial = log.boundary.index === 0 || initial === undefined || current === Describe.members(initial)
  const members = log.memberships.length === 0 && isInitial ? "" : ` members=${current}`
  const { origin } = log.boundary.membership
  const cluster = origin === undefined ? "" : ` cluster=${origin}`
  return `${Describe.state(state)}${members}${cluster}${transfer === undefined ? "" : ` transfer=${transfer.to}`}`
}

const initialMembership = ({ history }: EngineCluster.Cluster): Membership.Membership | undefined =>
  history.snapshots.founding

const prefixOf = ({ state: { id, term } }: EngineCluster.Node): string => `${id}@${term}`

/** Whether the output is a response to a client or an operator. */
const isOutcome = ({ _tag }: Output.Output): boolean =>
  !["Write", "Send", "Accepted", "Apply", "TakeSnapshot"].includes(_tag)

/** Prints each step as a state change and its outputs. An input without effect is printed as `hears`. */
const printer = (context: () => Stage) => {
  const lost = new Set<Message.Message>()
  const moved = (event: Extract<EngineCluster.Event, { readonly _tag: "Moved" }>): void => {
    const { cluster, isQuiet, print } = context()
    const { inputs, node, outputs } = event
    const initial = initialMembership(cluster)
    const before = describeState(event.before, initial)
    const after = describeState(node.state, initial)
    if (before !== after && !isQuiet) print(`${before} ⇨ ${after}`)
    if (before === after && !isQuiet && outputs.length === 0 && node.isUp) {
      for (const input of inputs) print(`${prefixOf(node)} hears ${Describe.input(input)}`)
    }
    for (const output of outputs) {
      const suffix = output._tag === "Send" && lost.has(output.message) ? " (lost)" : ""
      if (!isQuiet || isOutcome(output)) print(`${prefixOf(node)} ${Describe.output(output)}${suffix}`)
    }
  }
  return (event: EngineCluster.Event): void => {
    const { isQuiet, print } = context()
    if (event._tag === "Moved") return moved(event)
    if (event._tag === "Halted") return print(`${event.node.id} halts: ${event.sentence}`)
    const { flight: { message, to }, isLate, isLost, node } = event
    if (isLost) lost.add(message)
    const suffix = isLost ? " (lost)" : ""
    if (isLate && !isQuiet) print(`${prefixOf(node)} sends → ${to} ${Describe.message(message)}${suffix}`)
  }
}

/** Runs one command. Prints its error, if any. */
const perform = (context: Stage, line: string): void => {
  const args = parseArguments(line)
  const [name = "", ...words] = args.words
  const command = Object.hasOwn(commands, name) ? commands[name] : undefined
  if (command === undefined) return context.print(`✗ unknown command ${name}`)
  try {
    command(context, { words, options: args.options })
  } catch (error) {
    context.print(`✗ ${Realms.messageOf(error)}`)
  }
}

/** The result of a script. */
export interface Played {
  /** The script with the output of this run. Comments, blank lines and commands are unchanged. */
  readonly text: string
  readonly cluster: EngineCluster.Cluster
}

/** Runs a script. `reduce` replaces the engine of the nodes. */
export const play = (text: string, reduce?: EngineCluster.Reduce): Played => {
  const lines: Array<string> = []
  const print = (line: string) => void lines.push(line)
  const cluster = EngineCluster.make(printer(() => context), reduce)
  const describe = ({ isUp, state }: EngineCluster.Node): string =>
    `${describeState(state, initialMembership(cluster))}${isUp ? "" : " (down)"}`
  const context: Stage = { cluster, held: [], plan: undefined, isQuiet: false, print, describe }
  // Accept a byte-order mark and CRLF line endings.
  for (const line of text.replace(/^\ufeff/, "").split(/\r?\n/)) {
    if (line === "" || line.startsWith("#")) lines.push(line)
    else if (line.startsWith(">")) {
      lines.push(line)
      perform(context, line.slice(1))
    }
  }
  return { text: lines.join("\n"), cluster }
}

/**
 * Runs a script and returns its text with the output of this run below each command.
 */
export const run = (text: string, reduce?: EngineCluster.Reduce): string => play(text, reduce).text
