#!/bin/bash
# Usage: programs.sh NAME
# Runs an ordinary parallel program in the current directory. Its output does not depend on timing.
set -eu
export OMP_NUM_THREADS=1 PATH=/usr/bin:$PATH

# Runs the Python code on stdin, with a function that computes for a while.
python() {
  {
    echo 'import concurrent.futures, multiprocessing, os, random, sys'
    echo 'def compute(k): return sum(i * i % (k + 3) for i in range(1_500_000))'
    cat
  } >main.py
  python3 main.py
}

compute() { awk -v k="$1" 'BEGIN { for (i = 0; i < 4e6; i++) sum += i * i % (k + 3); print k, sum }'; }
export -f compute

pool_with_globals_and_files() {
  python <<'END'
table = [random.Random(1).random()] * 500_000
def set_up(value):
    global offset
    offset = value
def work(k):
    random.seed(k)
    with open("results", "a") as log:
        print(compute(k), file=log)
    return table[k] + offset + random.random()
print(multiprocessing.Pool(3, set_up, [7]).map(work, range(9)), sorted(open("results")))
END
}

executor_with_each_start_method() {
  python <<'END'
if __name__ == "__main__":
    for method in "fork", "spawn", "forkserver":
        with concurrent.futures.ProcessPoolExecutor(2, multiprocessing.get_context(method)) as pool:
            print(*pool.map(compute, range(4)))
END
}

shared_values_and_barrier() {
  python <<'END'
total, parts = multiprocessing.Value("q"), multiprocessing.Array("q", 3)
barrier, queue = multiprocessing.Barrier(3), multiprocessing.Queue()
def work(k):
    for _ in range(3):
        parts[k] += compute(k)
        with total.get_lock():
            total.value += parts[k]
        barrier.wait()
    queue.put(total.value)
for k in range(3):
    multiprocessing.Process(target=work, args=[k]).start()
print([queue.get() for _ in range(3)], parts[:])
END
}

manager_and_shared_block() {
  python <<'END'
from multiprocessing.shared_memory import SharedMemory
def work(k, results, lock, name):
    value, block = compute(k), SharedMemory(name)
    block.buf[k << 16:k + 1 << 16] = bytes([value % 251]) * 65536
    with lock:
        results["sum"] += value
block = SharedMemory(create=True, size=6 << 16)
with multiprocessing.Manager() as manager, multiprocessing.Pool(3) as pool:
    results, lock = manager.dict(sum=0), manager.Lock()
    pool.starmap(work, [(k, results, lock, block.name) for k in range(6)])
    print(results["sum"], sum(block.buf))
block.unlink()
END
}

numpy_workers() {
  python <<'END'
import numpy
numpy.random.seed(1)
shared = numpy.random.rand(300, 300)
def work(k):
    return compute(k), numpy.linalg.eigvalsh(shared @ shared.T + k)[-1].hex()
print(multiprocessing.Pool(3).map(work, range(6)))
END
}

recursive_make() {
  for i in 1 2 3; do
    seq 300 | sed "s/.*/int f$i&(int x) { for (int i = 0; i < &; i++) x = x * x % & + i; return x; }/" >"f$i.c"
  done
  printf 'all:\n\t+make f1.o f2.o f3.o\n' >Makefile
  make -s -j3 CFLAGS=-O2
  cksum ./*.o
}

xargs_workers() { seq 6 | xargs -P3 -I{} bash -c 'compute {}' | sort; }

gnu_parallel() { seq 6 | SHELL=/bin/bash parallel --will-cite -k -j3 compute; }

inherited_descriptors() {
  mkfifo fifo
  compute 1 >fifo &
  { echo first && cat fifo <(compute 2) && compute 3 && echo last; } >out
  seq 400000 | gzip -9 | gunzip | cat out - | cksum
  yes | awk '{ for (i = 0; i < 1e4; i++) sum += i; print; fflush() }' | head -n 300 | wc -l
  echo "${PIPESTATUS[@]}"
}

grid_search() {
  python <<'END'
from sklearn import datasets, model_selection, svm
X, y = datasets.make_classification(2300, 60, random_state=0)
search = model_selection.GridSearchCV(svm.SVC(), {"C": [1, 10]}, cv=3, n_jobs=2).fit(X, y)
print(search.cv_results_["mean_test_score"].tolist())
END
}

joblib_with_mapped_output() {
  python <<'END'
import joblib, numpy
def work(out, k):
    out[k] = compute(k)
out = numpy.memmap("out", "int64", "w+", shape=6)
joblib.Parallel(2)(joblib.delayed(work)(out, k) for k in range(6))
print(out)
END
}

r_forks_and_sockets() {
  Rscript - <<'END'
fit <- function(k) {
  set.seed(k)
  mean(replicate(150, coef(lm(mpg ~ wt, mtcars[sample(32, replace = TRUE), ]))[2]))
}
print(unlist(parallel::mclapply(1:4, fit, mc.cores = 2)), digits = 15)
cluster <- parallel::makeCluster(2)
print(parallel::parSapply(cluster, 1:4, fit), digits = 15)
parallel::stopCluster(cluster)
END
}

"$1"
