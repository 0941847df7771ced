/** Detects that a transformation passes a value on without reading it. */
import { tryOr } from "../../primitives/resourceErrors.ts"

/** Whether `test` holds for a value that throws on every access. */
export const holdsUnread = (test: (value: object) => boolean): boolean => {
  const { proxy, revoke } = Proxy.revocable({}, {})
  revoke()
  return tryOr(() => test(proxy), false)
}
