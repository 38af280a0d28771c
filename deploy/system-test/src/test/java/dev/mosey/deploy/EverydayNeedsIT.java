package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.machines.Machine;
import dev.mosey.machines.TestPorts;
import dev.mosey.machines.Testbed;
import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Uses GPUs, thread counts, changed limits and forwarded ports on two separate machines. */
class EverydayNeedsIT {
  /** The files in the machine's /tmp stand for the driver's state. */
  private static final String NVIDIA_SMI =
      """
      #!/bin/sh
      case $1 in
      --query-gpu*) echo "GPU-a, 0, 3, $(cat /tmp/used 2>/dev/null || echo 0), 8192"
                    echo 'GPU-b, 1, [N/A], 2048, 8192';;
      *) cat /tmp/apps;;
      esac
      """;

  private static final String CONFIG =
      """
      mosd.slots = 4
      mosd.books.each-user.time = 2h
      mosd.resource.gpu.devices = [GPU-a, GPU-b]
      mosd.processes.gpu { measure-every = 500ms, hide = true }
      """;

  private static final String PRELUDE =
      """
      exec 2>&1
      await() { until eval "$1" 2>&1 | grep -q "$2"; do sleep 0.1; done; }
      PATH=$(dirname $(command -v mosq))/../share/slurm/bin:$PATH
      """;

  private static Testbed lab;

  @BeforeAll
  static void start() throws IOException {
    Prerequisites.assumeCanMount();
    lab = new Testbed(Installation.DISTRIBUTION, Machine.named(List.of("alpha", "beta")));
    Path tools = lab.machines().share(lab.directory().resolve("tools"));
    Files.setAttribute(
        Files.writeString(tools.resolve("nvidia-smi"), NVIDIA_SMI), "unix:mode", 0755);

    lab.environment()
        .put("MOSD_CONFIG", Files.writeString(tools.resolve("mosd.conf"), CONFIG).toString());
    lab.start();
    lab.shell("beta").run("sh", "-c", "mosixd stop && PATH=" + tools + ":$PATH mosixd start");
    run("await 'mosctl status -o wide' 'beta: GPU'");
  }

  @AfterAll
  static void stop() {
    if (lab != null) {
      lab.close();
    }
  }

  private static String run(String script) {
    return lab.shell("alpha").run("timeout", "90", "bash", "-ec", PRELUDE + script);
  }

  @Test
  void occupiedGpuIsShownAndSkippedUntilItIsFree() {
    assertThat(
            run(
                """
                mosrun -r beta sh -c 'echo 7168 >/tmp/used
                  echo "hidden=[${CUDA_VISIBLE_DEVICES-no}]"'
                await 'mosctl status -o wide' 'beta: GPU 0.*occupied'
                mosq submit -J own --on beta --need gpu -- sh -c \\
                  'echo GPU-b, $$, 8000 >/tmp/apps; exec sleep 300'
                await 'mosq show own' ^gpus; mosq show own
                mosrun -J next -r beta --need gpu printenv CUDA_VISIBLE_DEVICES >got &
                await 'mosq why next' 'other programs occupy 1'
                mosrun -r beta sh -c 'until [ -s /tmp/apps ]; do sleep 0.1; done; rm /tmp/used'
                wait $!; echo got $(cat got)
                """))
        .contains("hidden=[]", "1: load unknown, memory 2", "got GPU-a");
    assertThat(run("mosq show own; mosq cancel own"))
        .as("the task's own memory")
        .doesNotContain("occupied");
  }

  @Test
  void threadCountsFollowExplicitRequestsOnly() {
    assertThat(
            run(
                """
                echo 'echo "$1=$OMP_NUM_THREADS/$MKL_NUM_THREADS$OPENBLAS_NUM_THREADS;"' >t
                printf '#!/bin/sh\\nsh t launcher || mpirun x\\n' >mpi; chmod +x mpi
                s='mosq submit --follow --on beta'
                $s sh t plain; $s -c 1 sh t one; $s -c 3 sh t three; $s -c 3 ./mpi
                OMP_NUM_THREADS=7 $s -c 3 sh t own; MOSEY_THREADS=off $s -c 3 sh t off
                $s -c 3 mosrun sh t nested
                $s sh t later; mosq retry last -c 2; mosq logs -f last
                sbatch -W -o t1 -n 2 -c 2 --wrap 'srun sh t rank; srun -n 1 -c 4 sh t wide
                  srun -n 4 sh t narrow; export OMP_NUM_THREADS=5; srun -c 1 sh t script
                  echo OMP_NUM_THREADS=$OMP_NUM_THREADS'
                sbatch -W -o t2 -n 4 --wrap 'sh t tasks'
                sbatch -W -o t3 -n 2 -c 2 --wrap 'OMP_NUM_THREADS=2 srun -c 1 sh t same'
                cat t1 t2 t3
                """))
        .contains(
            "plain=/;",
            "one=1/;",
            "three=3/;",
            "launcher=/;",
            "own=7/;",
            "off=/;",
            "nested=/;",
            "later=2/;",
            "rank=2/;",
            "wide=4/;",
            "narrow=1/;",
            "script=5/;",
            "same=2/;",
            "tasks=/;");
  }

  @Test
  void extendedJobOutlivesItsFirstLimitAndHostsRestart() {
    run(
        """
        mosq submit -J long --on beta -t 10s -- sh -c \\
          'echo up; sleep 11; echo past; until [ -e end ]; do sleep 0.1; done'
        await 'mosq logs long' up; mosq update long -t 1h; mosctl restart beta
        await 'mosq logs long' past
        """);
    assertThat(run("mosq update long -t 1s || true")).contains("already run");
    run("touch end; mosq wait long");
  }

  @Test
  void warnsOfTimeLimitsThatDoNotApply() {
    assertThat(run("sbatch -t UNLIMITED --wrap true")).contains("each-user.time");
    assertThat(run("sbatch --wrap true")).doesNotContain("each-user.time");
    assertThat(
            run(
                """
                mosq submit -J late --on beta -t 2s --grace 1m -- sh -c \\
                  'trap "echo term" TERM; until [ -e late ]; do sleep 0.1; done'
                await 'mosq logs late' ^term; mosq update late -t 1h; touch late
                """))
        .contains("already being terminated");
  }

  @Test
  void stoppedArrayShowsInputsAndIsRetriedWithLongerLimit() {
    assertThat(
            run(
                """
                mosq submit --wait -J a --on beta -a %1 -t 1s --max-failures 2 --each -- \\
                  sh -c 'case {} in s[12].fq) sleep 2;; esac' ::: s{1..5}.fq || mosq show a
                """))
        .contains("2 failed", "3 cancelled");
    for (String command :
        List.of(
            "show a.2",
            "show a.2 -o json",
            "why a.2",
            "ls --tasks --state failed a",
            "history --tasks --export")) {
      assertThat(run("mosq " + command)).as(command).contains("s2.fq");
    }
    assertThat(run("mosq retry a --failed --hold -t 1m; mosq show a.4")).contains("held", "s4.fq");
    assertThat(run("mosq release a; mosq wait a; mosq show a")).contains("5 done");
  }

  @Test
  void mistakesGetSpecificAdvice() {
    Map.of(
            "printf '#SBATCH -c 3\\n' >j; mosq submit bash j",
            "--script j",
            "printf '#!/bin/sh\\r\\n' >c; chmod +x c; mosq submit ./c",
            "Windows line endings",
            "echo '#!/no/python' >p; chmod +x p; mosq submit --follow --on beta ./p",
            "its interpreter",
            "mosrun -c 4 true",
            "-P 4",
            "mosrun -n 2 true",
            "srun -n 2",
            "mosrun -w beta true",
            "-r beta",
            "mosq submit --stdout p-%A_%a true",
            "%t",
            "mosrun --forward 70000 true",
            "LOCAL:PORT")
        .forEach((script, advice) -> assertThat(run(script + " || true")).contains(advice));
  }

  @Test
  void refusalsToMigrateNameThePortForward() {
    Prerequisites.assumeInstalled("python3");
    forward("pinned", "-r beta python3 -m http.server -b 127.0.0.1 0");
    for (String command :
        List.of("mosq why pinned", "migrate pinned alpha", "migrate pinned checkpoint")) {
      assertThat(run(command + " 2>&1 || true"))
          .contains("--forward")
          .doesNotContain("--move transparent");
    }
    run("mosq cancel pinned");
  }

  /** The machines share one network, so only a different local port needs the tunnel. */
  private static int forward(String name, String command) {
    int port = TestPorts.allocate(1).getFirst();
    run(
        "mosrun --no-stdin -J %s --forward %d:auto %s >%1$s.log 2>&1 & await 'cat %1$s.log' 'is at'"
            .formatted(name, port, command));
    return port;
  }

  @ParameterizedTest
  @ValueSource(strings = {"alpha", "beta"})
  void forwardsBothDirectionsForOwnerOnly(String host) throws IOException {
    Prerequisites.assumeInstalled("python3");
    run(
        """
        cat >echo.py <<END
        import socket
        server = socket.create_server(("127.0.0.1", 0))
        while True:
            with server.accept()[0] as peer:
                peer.sendall(peer.makefile("rb").read())
        END
        """);
    int port = forward("echo-" + host, "-r " + host + " python3 echo.py");
    byte[] data = new byte[5 << 20];
    new Random(1).nextBytes(data);
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
      socket.getOutputStream().write(data);
      socket.shutdownOutput();
      assertThat(Arrays.mismatch(socket.getInputStream().readAllBytes(), data)).isEqualTo(-1);
    }
    new Installation(lab)
        .run("setpriv", "--reuid=4242", "bash", "-c", "read -t 30 </dev/tcp/127.0.0.1/" + port);
    assertThat(run("cat echo-" + host + ".log; mosq cancel echo-" + host)).contains("user ID 4242");
  }

  @Test
  void browserRunsCodeInRemoteJupyter(@TempDir Path home) {
    Prerequisites.assumeInstalled("jupyter-notebook");
    int port = forward("jupyter", "-r beta env JUPYTER_TOKEN=secret jupyter-notebook --no-browser");
    try (Browser browser = Browser.open(home)) {
      browser.driver().manage().timeouts().scriptTimeout(Duration.ofMinutes(2));
      browser.driver().get("http://127.0.0.1:" + port + "/tree?token=secret");
      assertThat(
              browser
                  .driver()
                  .executeScript(
                      """
                      const reply = await fetch('/api/kernels?token=secret', {method: 'POST'});
                      const path = `/api/kernels/${(await reply.json()).id}/channels`;
                      const socket = new WebSocket('ws://' + location.host + path);
                      socket.onopen = () => socket.send(JSON.stringify({
                        header: {msg_id: '1', msg_type: 'execute_request', version: '5.3'},
                        parent_header: {}, metadata: {}, channel: 'shell',
                        content: {code: 'import os; os.uname().nodename', silent: false}}));
                      return new Promise(resolve => socket.onmessage = ({data}) => {
                        const result = JSON.parse(data).content.data;
                        if (result) resolve(result['text/plain']);
                      });
                      """))
          .isEqualTo("'pc-beta'");
    } finally {
      run("mosq cancel jupyter");
    }
  }
}
