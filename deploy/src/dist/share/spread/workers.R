# Shows R the number of cores that 'mosrun --spread -P' has set. R reads the file that R_TESTS names
# before any profile, so the user's profiles still apply.
local({
  count <- as.integer(Sys.getenv("MOSEY_SPREAD_WORKERS"))
  setHook(packageEvent("parallel", "onLoad"), function(...) {
    namespace <- asNamespace("parallel")
    unlockBinding("detectCores", namespace)
    assign("detectCores", function(...) count, namespace)
    lockBinding("detectCores", namespace)
    if (is.null(getOption("mc.cores"))) options(mc.cores = count)
  })
})
