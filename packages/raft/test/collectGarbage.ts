import { setFlagsFromString } from "node:v8"
import { runInNewContext } from "node:vm"

/** Forces a full garbage collection. */
export const collectGarbage = (): void => {
  setFlagsFromString("--expose-gc")
  const collect: unknown = runInNewContext("gc")
  if (typeof collect === "function") collect()
}
