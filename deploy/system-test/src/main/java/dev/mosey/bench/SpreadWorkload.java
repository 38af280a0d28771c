package dev.mosey.bench;

import java.util.List;
import org.jspecify.annotations.NullMarked;

/**
 * A program of {@link SpreadBench}, with three workers.
 *
 * @param requirement a command that succeeds if the program can run
 * @param script a shell script whose work grows with {@code $SIZE}, and whose output is repeatable
 * @param speedUpMin the target on three machines
 */
@NullMarked
record SpreadWorkload(String name, String requirement, String script, double speedUpMin) {
  static final List<SpreadWorkload> PARALLEL =
      List.of(
          python(
              "Pool",
              "multiprocessing",
              2.5,
              """
              def work(k):
                  return sum(i * i % (k + 3) for i in range(6_000_000))
              with multiprocessing.Pool(3) as pool:
                  print(pool.map(work, range(9 * SIZE), chunksize=1))
              """),
          new SpreadWorkload(
              "mclapply",
              "Rscript --version",
              """
              cat >fit.R <<END
              fit <- function(k) {
                set.seed(k)
                mean(replicate(400, coef(lm(mpg ~ wt + hp, mtcars[sample(32, 32, TRUE), ]))[2]))
              }
              print(unlist(parallel::mclapply(1:(9 * $SIZE), fit, mc.cores = 3)), digits = 15)
              END
              Rscript fit.R
              """,
              2.2),
          new SpreadWorkload(
              "make -j on C++",
              "g++ --version && make --version",
              """
              rm -f *.o
              for i in $(seq $((SIZE + 2))); do
                echo "#include <regex>
                  bool f(char *s) { return std::regex_match(s, std::regex(s + $i)); }" >f$i.cc
                echo f$i.o
              done | xargs make -s -j3 CXXFLAGS=-O1
              cksum *.o
              """,
              2.2),
          python(
              "GridSearchCV",
              "sklearn.datasets, sklearn.model_selection, sklearn.svm",
              2.2,
              """
              X, y = sklearn.datasets.make_classification(
                  700 * SIZE, 60, n_informative=20, random_state=0)
              grid = {"C": [0.1, 1, 10], "gamma": [0.001, 0.01, 0.1]}
              search = sklearn.model_selection.GridSearchCV(sklearn.svm.SVC(), grid, n_jobs=3)
              print(search.fit(X, y).cv_results_["mean_test_score"].tolist())
              """));

  /** These gain nothing from other machines, and must not lose much. */
  static final List<SpreadWorkload> UNSUITABLE =
      List.of(
          new SpreadWorkload(
              "short commands", "true", "seq $((SIZE * 300)) | xargs -P3 -n1 expr 1 + | wc -l", 0),
          new SpreadWorkload(
              "heavy I/O",
              "true",
              "for i in 1 2 3; do dd if=/dev/zero bs=4k count=${SIZE}0000 status=none | cksum &"
                  + " done; wait",
              0),
          python(
              "bulk work in shared memory",
              "mmap, multiprocessing",
              0,
              """
              block = mmap.mmap(-1, 3 << 20)
              def fill(part):
                  for i in range(SIZE * 1_500_000):
                      block[part << 20 | i & 0xfffff] = i & 255
              multiprocessing.Pool(3).map(fill, range(3))
              print(sum(block[:]))
              """),
          python(
              "threads",
              "concurrent.futures, hashlib",
              0,
              """
              def work(k):
                  return hashlib.pbkdf2_hmac("sha512", b"%d" % k, b"salt", SIZE * 150_000).hex()
              print(*concurrent.futures.ThreadPoolExecutor(3).map(work, range(3)))
              """));

  private static SpreadWorkload python(
      String name, String modules, double speedUpMin, String program) {
    return new SpreadWorkload(
        name,
        "python3 -c 'import " + modules + "'",
        "cat >work.py <<END\nimport "
            + modules
            + "\nSIZE = $SIZE\n"
            + program
            + "END\npython3 work.py",
        speedUpMin);
  }
}
