/** Explains the error that a handler gets when it changes a frozen state. */
import { tryOr } from "../../primitives/resourceErrors.ts"
import { refusal } from "../../schema/values/mutators.ts"
import { MistakeError, phrases } from "./mistakes.ts"

/** The messages of V8, of JavaScriptCore and of SpiderMonkey. */
const messages = [
  /^Cannot (?:assign to read only|add|define|delete|redefine) property/,
  /^(?:Attempt\w+ to (?:assign|define)|Unable to delete)/,
  /^(?:can't define (?:array index )?property|"[^"]*" is read-only$|property .* is non-configurable)/
]

const isRefusal = ({ message }: Error): boolean =>
  message.startsWith(refusal) || messages.some((each) => each.test(message))

const isFrozenWrite = (defect: unknown): boolean => tryOr(() => defect instanceof TypeError && isRefusal(defect), false)

/** Returns any other defect unchanged. `label` names the handler. */
export const explain = (label: string, defect: unknown): unknown =>
  isFrozenWrite(defect)
    ? new MistakeError(
      "ChangesInPlace",
      `${label} ${phrases.ChangesInPlace}, but the state is frozen (${Object(defect).message}). Change a copy`,
      { cause: defect }
    )
    : defect
