/** Optional access to Node's modules, which the core must not import. */
import { tryOr } from "./resourceErrors.ts"

declare const process: { readonly getBuiltinModule: <Module>(name: string) => Module | undefined }

/** Returns undefined in a browser, and in Next.js's Edge runtime, where the functions of `process` throw. */
export const builtinModule = <Module>(name: `node:${string}`): Module | undefined =>
  tryOr(() => process.getBuiltinModule<Module>(name), undefined)
