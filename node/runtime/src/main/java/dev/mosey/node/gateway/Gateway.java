package dev.mosey.node.gateway;

import dev.mosey.node.cluster.ClusterKey;
import dev.mosey.node.cluster.ClusterLifecycle;
import dev.mosey.node.cluster.Transport;
import dev.mosey.node.config.ConfigProblems;
import dev.mosey.node.config.MultiUserSettings;
import dev.mosey.node.files.JobFiles;
import dev.mosey.node.files.Resumption;
import dev.mosey.node.files.SubmitterFiles;
import dev.mosey.node.files.daemon.FileService;
import dev.mosey.node.home.FinishedResults;
import dev.mosey.node.home.Home;
import dev.mosey.node.home.JobHistory;
import dev.mosey.node.host.LinkProbe;
import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.load.LoadMonitor;
import dev.mosey.node.schedule.Scheduler;
import dev.mosey.node.schedule.TaskOutcome;
import dev.mosey.node.store.BlobStore;
import dev.mosey.node.store.OutputStore;
import dev.mosey.node.stream.AttachedStreams;
import dev.mosey.node.stream.BlobFetcher;
import dev.mosey.node.user.Users;
import dev.mosey.policy.home.BooksCommand;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.api.FeaturesView;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.Call;
import dev.mosey.protocol.wire.CallAnswer;
import dev.mosey.protocol.wire.Envelope;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.http.javadsl.ServerBinding;

/**
 * Serves the node's HTTP API and the calls from other nodes' gateways. The gateway holds no cluster
 * state: it queries the local actors, or the gateway of the node that has the data.
 */
public final class Gateway {
  /**
   * Operations on the daemon as a whole.
   *
   * @param shutDown drains for the given time (null for the configured time) and exits
   * @param restart hands over to a new daemon at the given address (null for the current address)
   * @param foresight returns the configuration problems that a new daemon at the given address
   *     would find; empty if they cannot be predicted because its version differs
   * @param backup copies the stores into a directory that must not exist yet; blocks
   * @param adoption opens the job records on a lost node's disk
   */
  public record Daemon(
      Consumer<Duration> shutDown,
      Consumer<String> restart,
      Function<String, Optional<ConfigProblems>> foresight,
      Consumer<Path> backup,
      Adoption adoption) {}

  /** Opens job records whose disk has been moved to this machine. */
  @FunctionalInterface
  public interface Adoption {
    /**
     * Blocks until the adopted home is up.
     *
     * @param directory the local path of the lost node's data directory
     * @return the name of the adopted home
     * @throws dev.mosey.node.store.StoreException with a one-line message if the job records cannot
     *     be opened
     */
    NodeName adopt(Path directory);
  }

  /**
   * The actors that the gateway queries.
   *
   * @param home owns the job records
   * @param scheduler decides placement and migration
   * @param loads tracks loads and tunes
   * @param host runs tasks
   */
  public record Actors(
      ActorRef<Home.Command> home,
      ActorRef<Scheduler.Command> scheduler,
      ActorRef<LoadMonitor.Command> loads,
      ActorRef<ProcessHost.Command> host) {}

  /**
   * Access to this node's blobs.
   *
   * @param here the local store
   * @param fetcher copies blobs from other nodes into the local store
   * @param files the size limits for a directory that is transferred between nodes
   */
  public record Blobs(BlobStore here, BlobFetcher fetcher, DirectoryImage.Bounds files) {
    boolean has(Blob blob) {
      return here.has(blob.sha256());
    }
  }

  /**
   * The dependencies of the gateway.
   *
   * @param actors this node's actors
   * @param post sends messages to other nodes
   * @param cluster provides the membership and forgets nodes
   * @param events the event logs
   * @param blobs this node's blobs
   * @param output the stored task output
   * @param history the finished jobs of this home
   * @param takesNewWork whether the disk has space for new jobs
   * @param keepsBooks whether this node is a home
   * @param features the features that this node supports
   * @param key the cluster key
   * @param sharing the multi-user settings
   * @param owner the user for requests that do not name one
   * @param hosts the host names and addresses for which requests are accepted
   * @param settings limits and defaults
   * @param clock the wall clock, e.g. for begin times
   * @param daemon operations on the daemon as a whole
   * @param probe measures image transfer times
   * @param attached the streams of attached programs
   * @param data the node's data directory
   * @param users accesses files with a user's permissions
   * @param isDeputy whether this node stands in for a lost home
   * @param files exports and mounts the files of jobs
   */
  public record Parts(
      Actors actors,
      Transport post,
      ClusterLifecycle cluster,
      Events events,
      Blobs blobs,
      OutputStore output,
      JobHistory history,
      Supplier<Boolean> takesNewWork,
      boolean keepsBooks,
      FeaturesView.OfNode features,
      ClusterKey key,
      MultiUserSettings sharing,
      String owner,
      Set<String> hosts,
      GatewaySettings settings,
      InstantSource clock,
      Daemon daemon,
      LinkProbe probe,
      AttachedStreams attached,
      Path data,
      Users users,
      boolean isDeputy,
      FileService files) {}

  private final PeerGateways federation;
  private final ClusterQueries everywhere;
  private final HomeReader reader;
  private final JobsApi jobs;
  private final NodesApi nodes;
  private final LinksApi links;
  private final DirectoriesApi directories;
  private final JobFiles jobFiles;
  private final RollbackApi rollback;
  private final ActorSystem<?> system;
  private final Api api = new Api();
  private final HttpServer server;

  /** Builds the route table without binding the port. {@code blocking} runs blocking disk I/O. */
  public Gateway(ActorSystem<?> system, Parts parts, Executor blocking) {
    GatewaySettings settings = parts.settings();
    NodeName self = parts.post().self().node();
    this.federation = new PeerGateways(parts.post(), settings.callTimeout());
    ActorQueries asking = new ActorQueries(system, parts.actors(), settings.askTimeout());
    this.everywhere =
        new ClusterQueries(
            self,
            parts.cluster()::view,
            federation,
            home -> asking.loads(view -> view.waitingAt(home)));
    this.system = system;
    this.reader = new HomeReader(asking, parts.history(), parts.output(), blocking);
    HistoryTotalsApi sums = new HistoryTotalsApi(reader, everywhere, federation);
    this.jobs =
        new JobsApi(
            asking,
            reader,
            everywhere,
            sums,
            new FileAccessExplainer(everywhere, parts.files().mounts()));
    JobNumbers numbers = new JobNumbers(self, everywhere::names, jobs::find);
    api.naming(numbers::named);
    ForgetNodeApi word = new ForgetNodeApi(asking, self, parts.cluster(), jobs, everywhere);
    word.register(api);
    this.nodes =
        new NodesApi(
            asking,
            new NodesApi.Parts(self, parts.features(), parts.daemon()),
            word,
            everywhere,
            blocking);
    this.directories =
        new DirectoriesApi(
            everywhere, parts.users(), parts.files()::ability, parts.isDeputy(), blocking);
    directories.register(api);
    this.rollback = new RollbackApi(everywhere, parts.files().exports(), blocking);
    rollback.register(api);
    this.jobFiles = jobFiles(parts, asking, blocking);
    submitApi(parts, asking, numbers, blocking).register(api);
    jobs.register(api);
    nodes.register(api);
    new MigrateApi(asking, self, reader, everywhere, parts.clock()).register(api);
    new MovesApi(asking, everywhere).register(api);
    new SharesApi(asking, everywhere).register(api);
    new TunesApi(asking).register(api);
    new PartnersApi(asking, self).register(api);
    TaskUsageHistories usage = new TaskUsageHistories(parts.clock(), parts.data().resolve("usage"));
    new LoadHistoryApi(asking, usage, parts.clock(), parts.data(), blocking).register(api);
    Path guests = ProcessHost.directory(parts.data(), parts.users());
    new ProcessApi(
            asking, reader, everywhere, usage, guests, parts.users(), parts.blobs(), blocking)
        .register(api);
    new FeaturesApi(
            everywhere,
            () ->
                CompletableFuture.supplyAsync(
                    () -> FeaturesApi.withMounts(parts.features(), parts.files().ability()),
                    blocking))
        .register(api);
    new KeyApi(parts.key(), api::handle, everywhere, settings.keyOverlap(), blocking).register(api);
    this.links =
        new LinksApi(
            asking, everywhere, self, parts.probe(), settings.links(), parts.clock(), blocking);
    links.register(api);
    api.on(
        "GET", "local/dependency/*", (request, id) -> dependencyHere(JobId.parse(id.getFirst())));
    describe(blocking);
    this.server = HttpRoutes.of(asking, parts, everywhere, jobs, api, blocking);
  }

  private SubmitApi submitApi(
      Parts parts, ActorQueries asking, JobNumbers numbers, Executor blocking) {
    GatewaySettings settings = parts.settings();
    return new SubmitApi(
        everywhere.self(),
        parts.keepsBooks(),
        new SubmitRules(
            settings.leaseShort(),
            settings.leaseLong(),
            settings.grace(),
            settings.commandsMove(),
            Tunes.DEFAULTS),
        () -> asking.loads(view -> new Tunes(view.tuneSet())),
        parts.blobs(),
        jobs,
        numbers,
        everywhere,
        nodes,
        new SubmitDirectoryCheck(
            everywhere,
            directories.verifier(),
            parts.keepsBooks() ? parts.files().planner() : null,
            parts.users(),
            settings.files(),
            parts.isDeputy()),
        parts.clock(),
        blocking);
  }

  private JobFiles jobFiles(Parts parts, ActorQueries asking, Executor blocking) {
    return new SubmitterFiles(
        everywhere.self(),
        directories.verifier(),
        parts.files(),
        () -> asking.loads(view -> new Tunes(view.tuneSet()).partners()),
        blocking);
  }

  /** Has a task's home roll its files back to a checkpoint. Fails if the home cannot be asked. */
  public CompletableFuture<Resumption.Answer> rollBack(Resumption resumption) {
    return rollback.ask(resumption);
  }

  /** Returns how the tasks of this host reach their files. */
  public JobFiles jobFiles() {
    return jobFiles;
  }

  private void describe(Executor blocking) {
    api.on(
        "GET",
        "openapi.json",
        (request, none) ->
            CompletableFuture.supplyAsync(
                () -> OpenApi.describe(api.entries(), api::parameters), blocking));
  }

  /**
   * Publishes the API's URL and the identity of the job records in node listings, once both are
   * open.
   */
  public void opened(String url, BooksId books) {
    nodes.opened(url, books);
    links.refresh(system);
  }

  /**
   * Binds the port, and fails if it is in use. {@code tls} is called for each connection; null
   * means plain HTTP.
   */
  public CompletionStage<ServerBinding> bind(String host, int port, Supplier<SSLContext> tls) {
    return server.bind(host, port, tls);
  }

  /**
   * Fetches the outcome of a job at another home on which a local job depends. The result is empty
   * if the job has not finished or its home returns an error.
   */
  public CompletionStage<Optional<BooksCommand.DependencyEnded>> dependency(JobId job) {
    ApiRequest question = ApiRequest.parse("GET", "/local/dependency/" + job, "", null, null);
    return everywhere
        .pass(job.home(), question, Duration.ZERO)
        .thenApply(
            found ->
                found.status() == 200
                    ? Optional.of(Json.parse(found.body(), BooksCommand.DependencyEnded.class))
                    : Optional.empty());
  }

  /**
   * Fetches the finished result files of a task of this home, excluding those in the image {@code
   * after}.
   */
  public CompletionStage<Optional<FinishedResults.Found>> finished(
      ProcessId id, String user, Blob after) {
    String path = "/jobs/" + id + "/finished" + (after == null ? "" : "?after=" + after.sha256());
    return api.handle(ApiRequest.parse("GET", path, user, null, null))
        .thenApply(
            found ->
                found.status() == 200
                    ? Json.parse(found.body(), ProcessApi.Finished.class).found()
                    : Optional.empty());
  }

  /** Looks up a task's host and finish time. Fails if the task's home does not respond. */
  public CompletionStage<Optional<TaskOutcome>> fate(ProcessId id) {
    return jobs.find(id)
        .thenApply(
            found ->
                found.map(
                    job ->
                        new TaskOutcome(
                            job.host() == null ? null : NodeName.of(job.host()),
                            job.ended() == null ? 0 : job.ended().toEpochMilli())));
  }

  private CompletableFuture<ApiResponse> dependencyHere(JobId job) {
    return reader
        .dependency(job)
        .thenApply(
            ended ->
                ended
                    .map(ApiResponse::ok)
                    .orElseThrow(
                        () -> new ApiException(409, "not_ended", job + " has not finished", null)));
  }

  /**
   * Handles a call from another node or the reply to a call from this node. May be called from any
   * thread.
   */
  public void received(Envelope envelope) {
    switch (envelope.message()) {
      case Call call -> {
        ApiRequest request =
            ApiRequest.parse(call.method(), call.path(), call.user(), call.key(), call.body());
        api.handle(request)
            .thenAccept(response -> federation.answer(envelope.from(), call.call(), response));
      }
      case CallAnswer answer -> federation.answered(answer);
      case Object other ->
          throw new IllegalArgumentException(
              "unexpected message for the gateway: " + other.getClass());
    }
  }
}
