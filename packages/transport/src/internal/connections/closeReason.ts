/** Why a connection ended, or never began. */
import * as Schema from "effect/Schema"
import type { Buffer } from "node:buffer"
import { getSystemErrorMap } from "node:util"
import { type Refusal, refuse } from "../wire/rejection.ts"
import type { WireError } from "../wire/wireError.ts"

/**
 * The connection is lost: the network, the system or the process of the peer ended it.
 *
 * @category errors
 * @since 0.1.0
 */
export class Lost extends Schema.TaggedError<Lost>()("Lost", { detail: Schema.String }) {
  override get message() {
    return this.detail
  }
}

/**
 * Why a connection ended: a frame was malformed, one node refused the other, or the connection was lost.
 *
 * @category models
 * @since 0.1.0
 */
export type Ending = WireError | Refusal | Lost

/** What Node says of a socket that failed. */
export type Trouble = Pick<NodeJS.ErrnoException, "code" | "message">

const systemErrors: ReadonlySet<string> = new Set([
  ...[...getSystemErrorMap().values()].map(([name]) => name),
  // Node's name for a host that the DNS does not know.
  "ENOTFOUND"
])

const isOfSystem = (code: string): boolean => systemErrors.has(code) || /^ERR_(?!SSL_|TLS_)/.test(code)

/**
 * Why a socket failed. An error that comes neither from the system nor from Node comes from TLS: the nodes do not trust
 * each other.
 *
 * @category conversions
 * @since 0.1.0
 */
export const endingOf = (trouble: Trouble): Lost | Refusal => {
  const { code = "" } = trouble
  if (code === "ERR_SSL_WRONG_VERSION_NUMBER") return onlyOneUsesTls("dialled")
  const detail = sentenceOf(trouble)
  return code === "" || isOfSystem(code) ? new Lost({ detail }) : refuse("Certificate", detail)
}

/** A host with several addresses fails with one error for each of them, and without a message of its own. */
const sentenceOf = (trouble: Trouble): string => {
  const { code, message } = trouble
  if (message !== "") return message
  const inner = "errors" in trouble && Array.isArray(trouble.errors) ? trouble.errors : []
  const sentences = inner.map((each) => each instanceof Error ? each.message : String(each))
  return sentences.length === 0 ? code ?? "no reason was given" : sentences.join("; ")
}

/** The sentence is for the logs of both nodes. */
export const onlyOneUsesTls = (who: "dialled" | "was dialled"): Refusal => {
  const other = who === "dialled" ? "was dialled" : "dialled"
  return refuse("Certificate", `the node that ${who} uses TLS, and the node that ${other} does not: set tls on both`)
}

/**
 * Whether a connection begins with TLS. A frame cannot begin so: its size would be far beyond the limit of the
 * handshake.
 */
export const beginsWithTls = (chunk: Buffer): boolean => chunk[0] === 0x16 && (chunk[1] ?? 3) === 3
