/** Lets a test act as another request while it is inside a transaction's callback. */
import { AsyncLocalStorage } from "node:async_hooks"

export const elsewhere = AsyncLocalStorage.snapshot()
