/**
 * Writes a member's response. A result that is already text is copied, and not parsed or serialized again.
 *
 * The outcomes of such a response come last, so that a reader on the same member can take a sole result as text.
 */
import { JsonText } from "../../schema/codec/text/jsonText.ts"
import { type Outcome, readResponse, type Response, type Update } from "./clientMessages.ts"

type Body = Update & Pick<Response, "any">

const hasText = ({ any, outcomes }: Body): boolean =>
  outcomes?.some((outcome) => "ok" in outcome && outcome.ok instanceof JsonText) === true ||
  any?.some(([, update]) => hasText(update)) === true

const writeOutcome = (outcome: Outcome): string =>
  "ok" in outcome && outcome.ok instanceof JsonText ? `{"ok":${outcome.ok.text}}` : JSON.stringify(outcome)

export const write = (body: Body): string => {
  if (!hasText(body)) return JSON.stringify(body)
  const { any, outcomes, ...rest } = body
  const fields = [
    JSON.stringify(rest).slice(1, -1),
    any === undefined ? "" : `"any":[${any.map(([index, update]) => `[${index},${write(update)}]`).join()}]`,
    outcomes === undefined ? "" : `"outcomes":[${outcomes.map(writeOutcome).join()}]`
  ]
  return `{${fields.filter((field) => field !== "").join()}}`
}

/** JSON escapes the quotes in a string, so no field before the outcomes can contain this. */
const soleStart = ",\"outcomes\":[{\"ok\":"
const soleEnd = "}]}"

/** Reads the response to a single watch, and leaves its result as text if `write` has put it last. */
export const readSole = (text: string): Response | undefined => {
  const start = text.indexOf(soleStart)
  const head = start < 0 ? undefined : readResponse(`${text.slice(0, start)}}`)
  if (head?.hash === undefined) return readResponse(text)
  return { ...head, outcomes: [{ ok: new JsonText(text.slice(start + soleStart.length, -soleEnd.length)) }] }
}
