/** Explains the error that a handler gets when it changes a frozen state. */
import { tryOr } from "../../primitives/resourceErrors.ts"
import { refusal } from "../../schema/values/readOnly.ts"

/** The messages of V8, of JavaScriptCore and of SpiderMonkey. */
const messages = [
  /^Cannot (?:assign to read only|add|define|delete|redefine) property/,
  /^(?:Attempt\w+ to (?:assign|define)|Unable to delete)/,
  /^(?:can't define (?:array index )?property|"[^"]*" is read-only$|property .* is non-configurable)/
]

const isFrozenWrite = ({ message }: Error): boolean =>
  message.startsWith(refusal) || messages.some((each) => each.test(message))

/** Returns any other defect unchanged. `label` names the handler. */
export const explain = (label: string, defect: unknown): unknown =>
  tryOr(() => defect instanceof TypeError && isFrozenWrite(defect), false)
    ? new TypeError(
      `${label} changes its state in place, but the state is frozen (${Object(defect).message}). Change a copy`,
      { cause: defect }
    )
    : defect
