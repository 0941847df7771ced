/**
 * Prints the protocol from the code that runs it, so that the two cannot differ.
 *
 * `node scripts/protocol-doc.ts` rewrites `docs/internals/protocol.md` and `docs/internals/invariants.md`; a test
 * compares them.
 */
import { Invariants, Step } from "effect-raft/engine"
import { readFileSync, writeFileSync } from "node:fs"
import { fileURLToPath } from "node:url"

type Rule = (...args: Array<never>) => unknown

const roles = ["Follower", "PreCandidate", "Candidate", "Leader"] as const

/** The name of a rule. The table has a function without a name where a message is impossible. */
const nameOf = (rule: Rule): string =>
  rule.name === "" ? "*impossible*" : rule.name === "ignore" ? "–" : `\`${rule.name}\``

const table = (
  rows: Readonly<Record<string, Readonly<Record<(typeof roles)[number], Rule>>>>,
  head: string
): string => {
  const lines = [`| ${head} | ${roles.join(" | ")} |`, `| --- | ${roles.map(() => "---").join(" | ")} |`]
  for (const [name, cells] of Object.entries(rows)) {
    lines.push(`| ${name} | ${roles.map((role) => nameOf(cells[role])).join(" | ")} |`)
  }
  return lines.join("\n")
}

const notice = "<!-- Printed by scripts/protocol-doc.ts. Do not edit. -->"

/** What follows each batch of inputs, as the source of `Step.followUp` lists it. */
const followUps = [
  ...readFileSync(new URL("../packages/raft/src/engine/Step.ts", import.meta.url), "utf8")
    .matchAll(/take\(turn, (\w+\.\w+)\(turn\.state\)\)/g)
].map((match) => match[1])

export const protocol = (): string => `${notice}

# The protocol on one page

Which rule handles which message, in which role. A dash means that the message is ignored, because it comes too late
to matter. The rules are in \`packages/raft/src/engine/rules\`, the tables in \`packages/raft/src/engine/Step.ts\`.

The term rule (§3.3) comes first: a message of an older term is refused and its sender told the newer one; a newer
term is adopted. Pre-votes are exempt. While a node hears its leader it ignores candidates, unless the leader asked
them to stand.

${table(Step.onMessage, "message")}

${table(Step.onInput, "input")}

After each batch of inputs these rules run, in this order. Each does nothing if there is nothing for it to do.

${followUps.map((name, place) => `${place + 1}. \`${name}\``).join("\n")}
`

const list = (sentences: ReadonlyArray<string>): string => sentences.map((sentence) => `- ${sentence}`).join("\n")

export const invariants = (): string => `${notice}

# Invariants

The engine checks these sentences after every step, in tests and in production. If one is broken, the node stops
before it sends or answers anything, and the error contains the sentence.

## Of every state

${list(Object.keys(Invariants.ofState))}

## Of every step

${list(Object.keys(Invariants.ofStep))}
`

export const pages: ReadonlyArray<readonly [path: string, text: string]> = [
  [fileURLToPath(new URL("../docs/internals/protocol.md", import.meta.url)), protocol()],
  [fileURLToPath(new URL("../docs/internals/invariants.md", import.meta.url)), invariants()]
]

if (import.meta.main) { for (const [path, text] of pages) writeFileSync(path, text) }
