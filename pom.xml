<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <groupId>dev.mosey</groupId>
  <artifactId>mosey</artifactId>
  <version>0.5.0</version>
  <packaging>pom</packaging>
  <name>Mosey</name>
  <description>Pools Linux machines into one: jobs start where they finish soonest, and move while they run.</description>

  <!-- Independent modules are built in parallel, in this order. The node's tests mostly wait, and the others use the idle CPU time. -->
  <modules>
    <module>protocol</module>
    <module>node/testkit</module>
    <module>node/policy</module>
    <module>node/config</module>
    <module>node/keeper-client</module>
    <module>node/store</module>
    <module>node/files</module>
    <module>node/runtime</module>
    <module>tools</module>
    <module>node/sim</module>
    <module>deploy/examples</module>
    <module>deploy</module>
    <module>deploy/system-test</module>
  </modules>

  <properties>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <project.build.outputTimestamp>2026-01-01T00:00:00Z</project.build.outputTimestamp>
    <maven.compiler.release>25</maven.compiler.release>
    <mosey.root>${maven.multiModuleProjectDirectory}</mosey.root>
    <compile-c.task>${mosey.root}/.mvn/compile-c.xml</compile-c.task>

    <skipTests>false</skipTests>
    <!-- A module that uses @RecordBuilder sets this to full. -->
    <annotation.processing>none</annotation.processing>
    <!-- Whether to skip the format check, Checkstyle and the link check. -->
    <tidy.skip>true</tidy.skip>
    <!-- With -Pchecks, a compiler warning fails the build. These Error Prone checks are disabled because they flag intentional code. -->
    <errorprone.off>-XepDisableWarningsInGeneratedCode -Xep:OperatorPrecedence:OFF -Xep:ArrayRecordComponent:OFF -Xep:FutureReturnValueIgnored:OFF -Xep:EffectivelyPrivate:OFF -Xep:MissingSummary:OFF -Xep:InvalidBlockTag:OFF -Xep:EmptyBlockTag:OFF -Xep:StringSplitter:OFF -Xep:JavaTimeDefaultTimeZone:OFF -Xep:AssignmentExpression:OFF -Xep:LabelledBreakTarget:OFF -Xep:StatementSwitchToExpressionSwitch:OFF -Xep:UnnecessaryParentheses:OFF -Xep:ImmutableEnumChecker:OFF -Xep:InlineMeSuggester:OFF -Xep:ThreadPriorityCheck:OFF -Xep:AnnotateFormatMethod:OFF -Xep:MixedMutabilityReturnType:OFF -Xep:ReferenceEquality:OFF -Xep:ListRemoveAmbiguous:OFF -Xep:IfChainToSwitch:OFF</errorprone.off>
    <!-- NullAway checks only the packages that are annotated with @NullMarked. -->
    <nullaway.options>-XepOpt:NullAway:OnlyNullMarked=true -XepOpt:NullAway:JSpecifyMode=true -Xep:RequireExplicitNullMarking:OFF</nullaway.options>
    <!-- Most tests finish too soon to benefit from the C2 compiler. -->
    <test.compiler>-XX:TieredStopAtLevel=1</test.compiler>
    <!-- C2 settings for CPU-bound tests. With the default inlining and thresholds, compilation takes half of their time. -->
    <test.second.compiler>-XX:MaxInlineLevel=6 -XX:FreqInlineSize=100 -XX:InlineSmallCode=1000 -XX:Tier4InvocationThreshold=30000 -XX:Tier4MinInvocationThreshold=4000 -XX:Tier4CompileThreshold=80000 -XX:Tier4BackEdgeThreshold=200000</test.second.compiler>
    <test.options/>
    <test.jvm>--enable-native-access=ALL-UNNAMED -XX:+UseSerialGC ${test.compiler} ${test.options}</test.jvm>
    <!-- JUnit tag expressions for unit and integration tests. The profiles extended and long select the other tests. -->
    <test.tags>!extended &amp; !long</test.tags>
    <it.tags>core &amp; !long</it.tags>
    <test.seconds.max>3600</test.seconds.max>
    <!-- Whether unit test classes run in parallel, and how many at a time. -->
    <test.parallel>false</test.parallel>
    <test.classes>2</test.classes>
    <!-- The same settings for integration tests, which mostly wait for the nodes that they start. ClassLimit applies their limit. -->
    <it.parallel>true</it.parallel>
    <it.classes>3</it.classes>
    <!-- Each test runs on its own thread, which is abandoned on timeout, because a read from a process cannot be interrupted. -->
    <test.parameters>
      junit.jupiter.execution.timeout.default = 3 m
      junit.jupiter.execution.timeout.thread.mode.default = separate_thread
      junit.jupiter.execution.timeout.mode = disabled_on_debug
      junit.jupiter.execution.parallel.enabled = ${test.parallel}
      junit.jupiter.execution.parallel.mode.classes.default = concurrent
      junit.jupiter.testclass.order.default = org.junit.jupiter.api.ClassOrderer$OrderAnnotation
      junit.jupiter.execution.parallel.config.strategy = fixed
      junit.jupiter.execution.parallel.config.fixed.parallelism = ${test.classes}
      junit.jupiter.execution.parallel.config.fixed.max-pool-size = ${test.classes}
      junit.jupiter.extensions.autodetection.enabled = true
      jqwik.database = ${project.build.directory}/jqwik-database
      jqwik.reporting.onlyfailures = true
      jqwik.failures.after.default = SAMPLE_FIRST
    </test.parameters>

    <!-- All dependency versions are declared here. -->
    <scala.binary>2.13</scala.binary>
    <pekko.version>1.7.0</pekko.version>
    <pekko-http.version>1.3.0</pekko-http.version>
    <pekko-management.version>1.2.1</pekko-management.version>
    <config.version>1.4.10</config.version>
    <!-- Jackson 3 has other packages. Pekko's serializer and the released types of protocol use those of version 2. -->
    <jackson.version>2.23.1</jackson.version>
    <lz4.version>1.17.1</lz4.version>
    <iced.version>1.21.0</iced.version>
    <rocksdb.version>11.14.0</rocksdb.version>
    <postgresql.version>42.7.15</postgresql.version>
    <hikari.version>7.1.0</hikari.version>
    <accp.version>2.5.0</accp.version>
    <accp.platform>linux-x86_64</accp.platform>
    <preact.version>10.28.0</preact.version>
    <uplot.version>1.6.30</uplot.version>
    <logback.version>1.6.10</logback.version>
    <slf4j.version>2.0.20</slf4j.version>
    <jline.version>4.7.1</jline.version>
    <junit.version>6.1.3</junit.version>
    <assertj.version>3.27.7</assertj.version>
    <json-schema-validator.version>3.0.9</json-schema-validator.version>
    <!-- Later versions restrict who may use them, and print a notice into the test output. -->
    <jqwik.version>1.9.3</jqwik.version>
    <selenium.version>4.55.0</selenium.version>
    <picocli.version>4.7.7</picocli.version>
    <archunit.version>1.5.1</archunit.version>
    <checkstyle.version>14.6.0</checkstyle.version>
    <errorprone.version>2.54.0</errorprone.version>
    <nullaway.version>0.14.4</nullaway.version>
    <record-builder.version>52</record-builder.version>
    <jspecify.version>1.0.1</jspecify.version>
    <google-java-format.version>2.0.0</google-java-format.version>
  </properties>

  <dependencyManagement>
    <dependencies>
      <dependency>
        <groupId>org.apache.pekko</groupId>
        <artifactId>pekko-bom_${scala.binary}</artifactId>
        <version>${pekko.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <dependency>
        <groupId>com.fasterxml.jackson</groupId>
        <artifactId>jackson-bom</artifactId>
        <version>${jackson.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <dependency>
        <groupId>org.junit</groupId>
        <artifactId>junit-bom</artifactId>
        <version>${junit.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <dependency><groupId>dev.mosey</groupId><artifactId>mosey-protocol</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>dev.mosey</groupId><artifactId>mosey-policy</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>dev.mosey</groupId><artifactId>mosey-config</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>dev.mosey</groupId><artifactId>mosey-keeper-client</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>dev.mosey</groupId><artifactId>mosey-store</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>dev.mosey</groupId><artifactId>mosey-store</artifactId><version>${project.version}</version><type>test-jar</type></dependency>
      <dependency><groupId>dev.mosey</groupId><artifactId>mosey-keeper-client</artifactId><version>${project.version}</version><type>test-jar</type></dependency>
      <dependency><groupId>dev.mosey</groupId><artifactId>mosey-files</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>dev.mosey</groupId><artifactId>mosey-testkit</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>dev.mosey</groupId><artifactId>mosey-sim</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>dev.mosey</groupId><artifactId>mosey-runtime</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>dev.mosey</groupId><artifactId>mosey-tools</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>dev.mosey</groupId><artifactId>mosey-examples</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>org.apache.pekko</groupId><artifactId>pekko-http_${scala.binary}</artifactId><version>${pekko-http.version}</version></dependency>
      <dependency><groupId>org.apache.pekko</groupId><artifactId>pekko-http-core_${scala.binary}</artifactId><version>${pekko-http.version}</version></dependency>
      <dependency><groupId>org.apache.pekko</groupId><artifactId>pekko-http-spray-json_${scala.binary}</artifactId><version>${pekko-http.version}</version></dependency>
      <dependency><groupId>org.apache.pekko</groupId><artifactId>pekko-management_${scala.binary}</artifactId><version>${pekko-management.version}</version></dependency>
      <dependency><groupId>org.apache.pekko</groupId><artifactId>pekko-management-cluster-http_${scala.binary}</artifactId><version>${pekko-management.version}</version></dependency>
      <dependency><groupId>software.amazon.cryptools</groupId><artifactId>AmazonCorrettoCryptoProvider</artifactId><version>${accp.version}</version><classifier>${accp.platform}</classifier></dependency>
      <dependency><groupId>com.typesafe</groupId><artifactId>config</artifactId><version>${config.version}</version></dependency>
      <dependency><groupId>at.yawk.lz4</groupId><artifactId>lz4-java</artifactId><version>${lz4.version}</version></dependency>
      <dependency><groupId>io.github.icedland.iced</groupId><artifactId>iced-x86</artifactId><version>${iced.version}</version></dependency>
      <dependency><groupId>org.rocksdb</groupId><artifactId>rocksdbjni</artifactId><version>${rocksdb.version}</version></dependency>
      <dependency><groupId>org.postgresql</groupId><artifactId>postgresql</artifactId><version>${postgresql.version}</version>
        <exclusions><exclusion><groupId>org.checkerframework</groupId><artifactId>checker-qual</artifactId></exclusion></exclusions>
      </dependency>
      <dependency><groupId>com.zaxxer</groupId><artifactId>HikariCP</artifactId><version>${hikari.version}</version></dependency>
      <dependency><groupId>org.webjars.npm</groupId><artifactId>preact</artifactId><version>${preact.version}</version></dependency>
      <dependency><groupId>org.webjars.npm</groupId><artifactId>uplot</artifactId><version>${uplot.version}</version></dependency>
      <dependency><groupId>ch.qos.logback</groupId><artifactId>logback-classic</artifactId><version>${logback.version}</version></dependency>
      <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId><version>${slf4j.version}</version></dependency>
      <dependency><groupId>org.jline</groupId><artifactId>jline-terminal</artifactId><version>${jline.version}</version>
        <exclusions><exclusion><groupId>org.jline</groupId><artifactId>jline-native</artifactId></exclusion></exclusions>
      </dependency>
      <dependency><groupId>org.assertj</groupId><artifactId>assertj-core</artifactId><version>${assertj.version}</version></dependency>
      <dependency><groupId>com.networknt</groupId><artifactId>json-schema-validator</artifactId><version>${json-schema-validator.version}</version></dependency>
      <dependency><groupId>net.jqwik</groupId><artifactId>jqwik</artifactId><version>${jqwik.version}</version></dependency>
      <dependency><groupId>org.seleniumhq.selenium</groupId><artifactId>selenium-chrome-driver</artifactId><version>${selenium.version}</version></dependency>
      <dependency><groupId>com.tngtech.archunit</groupId><artifactId>archunit</artifactId><version>${archunit.version}</version></dependency>
      <dependency><groupId>info.picocli</groupId><artifactId>picocli</artifactId><version>${picocli.version}</version></dependency>
    </dependencies>
  </dependencyManagement>

  <dependencies>
    <dependency><groupId>io.soabase.record-builder</groupId><artifactId>record-builder-core</artifactId><version>${record-builder.version}</version><scope>provided</scope></dependency>
    <dependency><groupId>org.jspecify</groupId><artifactId>jspecify</artifactId><version>${jspecify.version}</version><scope>provided</scope></dependency>
    <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.assertj</groupId><artifactId>assertj-core</artifactId><scope>test</scope></dependency>
    <dependency><groupId>net.jqwik</groupId><artifactId>jqwik</artifactId><scope>test</scope></dependency>
  </dependencies>

  <build>
    <pluginManagement>
      <plugins>
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-compiler-plugin</artifactId><version>3.16.0</version></plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-surefire-plugin</artifactId>
          <version>3.7.0</version>
          <configuration>
            <trimStackTrace>false</trimStackTrace>
            <redirectTestOutputToFile>true</redirectTestOutputToFile>
            <argLine>${test.jvm}</argLine>
            <forkCount>1</forkCount>
            <groups>${test.tags}</groups>
            <reuseForks>true</reuseForks>
            <forkedProcessTimeoutInSeconds>${test.seconds.max}</forkedProcessTimeoutInSeconds>
            <systemPropertyVariables>
              <mosey.root>${maven.multiModuleProjectDirectory}</mosey.root>
            </systemPropertyVariables>
            <properties><configurationParameters>${test.parameters}</configurationParameters></properties>
          </configuration>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-failsafe-plugin</artifactId>
          <version>3.7.0</version>
          <configuration>
            <trimStackTrace>false</trimStackTrace>
            <redirectTestOutputToFile>true</redirectTestOutputToFile>
            <argLine>${test.jvm}</argLine>
            <forkCount>1</forkCount>
            <groups>${it.tags}</groups>
            <reuseForks>true</reuseForks>
            <forkedProcessTimeoutInSeconds>${test.seconds.max}</forkedProcessTimeoutInSeconds>
            <!-- A shutdown hook stops the shared clusters and deletes their files. -->
            <forkedProcessExitTimeoutInSeconds>300</forkedProcessExitTimeoutInSeconds>
            <systemPropertyVariables>
              <mosey.root>${maven.multiModuleProjectDirectory}</mosey.root>
            </systemPropertyVariables>
            <properties>
              <configurationParameters>
                ${test.parameters}
                junit.jupiter.execution.parallel.enabled = ${it.parallel}
                junit.jupiter.execution.parallel.config.fixed.parallelism = 128
                junit.jupiter.execution.parallel.config.fixed.max-pool-size = 128
                mosey.classes.max = ${it.classes}
              </configurationParameters>
            </properties>
          </configuration>
        </plugin>
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-resources-plugin</artifactId><version>3.5.0</version></plugin>
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-jar-plugin</artifactId><version>3.5.1</version>
          <configuration><archive><manifest><addDefaultImplementationEntries>true</addDefaultImplementationEntries></manifest></archive></configuration>
        </plugin>
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-clean-plugin</artifactId><version>3.5.0</version></plugin>
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-install-plugin</artifactId><version>3.2.0</version></plugin>
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-deploy-plugin</artifactId><version>3.2.0</version></plugin>
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-enforcer-plugin</artifactId><version>3.8.0</version></plugin>
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-dependency-plugin</artifactId><version>3.11.0</version></plugin>
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-assembly-plugin</artifactId><version>3.8.0</version></plugin>
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-antrun-plugin</artifactId><version>3.2.0</version></plugin>
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-checkstyle-plugin</artifactId><version>3.6.0</version></plugin>
        <plugin><groupId>org.codehaus.mojo</groupId><artifactId>exec-maven-plugin</artifactId><version>3.8.1</version></plugin>
      </plugins>
    </pluginManagement>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-enforcer-plugin</artifactId>
        <executions>
          <execution>
            <id>maven-version</id>
            <goals><goal>enforce</goal></goals>
            <inherited>false</inherited>
            <configuration>
              <rules>
                <requireMavenVersion><version>[3.10,)</version></requireMavenVersion>
                <requireJavaVersion><version>[25,26)</version><message>Mosey needs JDK 25. Point JAVA_HOME to one.</message></requireJavaVersion>
              </rules>
            </configuration>
          </execution>
          <execution>
            <!-- Runs late because dependencies must resolve, which requires compiled modules in a fresh clone. -->
            <id>dependencies</id>
            <phase>process-test-classes</phase>
            <goals><goal>enforce</goal></goals>
            <configuration>
              <rules>
                <bannedDependencies>
                  <message>One test stack (JUnit, AssertJ, jqwik), one build tool.</message>
                  <excludes>
                    <exclude>org.scalatest</exclude>
                    <exclude>org.scalatestplus</exclude>
                    <exclude>org.scala-sbt</exclude>
                    <exclude>junit:junit:*:jar:compile</exclude>
                    <exclude>org.mockito</exclude>
                  </excludes>
                </bannedDependencies>
              </rules>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <!-- Fetches the formatter for .ci/format without adding it to any class path of the product. -->
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-dependency-plugin</artifactId>
        <inherited>false</inherited>
        <executions>
          <execution>
            <id>tidy-formatter</id>
            <phase>validate</phase>
            <goals><goal>copy</goal></goals>
            <configuration>
              <artifactItems>
                <artifactItem>
                  <groupId>com.google.googlejavaformat</groupId>
                  <artifactId>google-java-format</artifactId>
                  <version>${google-java-format.version}</version>
                  <classifier>all-deps</classifier>
                  <destFileName>google-java-format.jar</destFileName>
                </artifactItem>
              </artifactItems>
              <outputDirectory>${project.build.directory}/tidy</outputDirectory>
            </configuration>
          </execution>
          <execution>
            <!-- For the scripts that compile earlier releases with javac. -->
            <id>release-generators</id>
            <phase>validate</phase>
            <goals><goal>copy</goal></goals>
            <configuration>
              <artifactItems>
                <artifactItem><groupId>io.soabase.record-builder</groupId><artifactId>record-builder-core</artifactId><version>${record-builder.version}</version></artifactItem>
                <artifactItem><groupId>io.soabase.record-builder</groupId><artifactId>record-builder-processor</artifactId><version>${record-builder.version}</version></artifactItem>
                <artifactItem><groupId>com.palantir.javapoet</groupId><artifactId>javapoet</artifactId><version>0.7.0</version></artifactItem>
                <artifactItem><groupId>org.jspecify</groupId><artifactId>jspecify</artifactId><version>${jspecify.version}</version></artifactItem>
              </artifactItems>
              <outputDirectory>${project.build.directory}/generators</outputDirectory>
              <stripVersion>true</stripVersion>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-antrun-plugin</artifactId>
        <inherited>false</inherited>
        <executions>
          <execution>
            <id>c-toolchain</id>
            <phase>validate</phase>
            <goals><goal>run</goal></goals>
            <configuration>
              <target>
                <taskdef file="${compile-c.task}"/>
                <compile-c><arg line="sh node/keeper/build-if-possible --check"/></compile-c>
              </target>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>exec-maven-plugin</artifactId>
        <inherited>false</inherited>
        <executions>
          <execution>
            <id>format</id>
            <phase>validate</phase>
            <goals><goal>exec</goal></goals>
            <configuration>
              <executable>bash</executable>
              <skip>${tidy.skip}</skip>
              <commandlineArgs>.ci/format --check</commandlineArgs>
            </configuration>
          </execution>
          <execution>
            <id>links</id>
            <phase>validate</phase>
            <goals><goal>exec</goal></goals>
            <configuration>
              <executable>${java.home}/bin/java</executable>
              <skip>${tidy.skip}</skip>
              <commandlineArgs>-XX:TieredStopAtLevel=1 .ci/LinkChecker.java</commandlineArgs>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-checkstyle-plugin</artifactId>
        <inherited>false</inherited>
        <dependencies>
          <dependency><groupId>com.puppycrawl.tools</groupId><artifactId>checkstyle</artifactId><version>${checkstyle.version}</version></dependency>
        </dependencies>
        <executions>
          <execution>
            <phase>validate</phase>
            <goals><goal>check</goal></goals>
            <configuration>
              <skip>${tidy.skip}</skip>
              <configLocation>.ci/checkstyle.xml</configLocation>
              <sourceDirectories><sourceDirectory>${project.basedir}</sourceDirectory></sourceDirectories>
              <includes>pom.xml,*.md,.ci/**,.mvn/**,protocol/**,node/**,tools/**,deploy/**,docs/**</includes>
              <excludes>**/target/**,**/__pycache__/**,**/*.iml,**/*.cbor,**/*.gz,**/*.png</excludes>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-compiler-plugin</artifactId>
        <configuration>
          <fork>true</fork>
          <parameters>true</parameters>
          <proc>${annotation.processing}</proc>
          <annotationProcessorPaths>
            <path><groupId>io.soabase.record-builder</groupId><artifactId>record-builder-processor</artifactId><version>${record-builder.version}</version></path>
          </annotationProcessorPaths>
          <showWarnings>true</showWarnings>
          <compilerArgs>
            <!-- classfile: Scala's class files name annotations that are not on our class path. -->
            <arg>-Xlint:all,-processing,-serial,-this-escape,-classfile,-options,-path</arg>
            <arg>-J-XX:+UseSerialGC</arg>
            <arg>-J-XX:TieredStopAtLevel=1</arg>
          </compilerArgs>
        </configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-failsafe-plugin</artifactId>
        <executions>
          <execution>
            <goals><goal>integration-test</goal><goal>verify</goal></goals>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <id>aarch64</id>
      <activation><os><arch>aarch64</arch></os></activation>
      <properties><accp.platform>linux-aarch_64</accp.platform></properties>
    </profile>
    <profile>
      <!-- The source checks and Error Prone, which would more than double the time of a user's build. -->
      <id>checks</id>
      <properties><tidy.skip>false</tidy.skip></properties>
      <build>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-compiler-plugin</artifactId>
            <configuration>
              <annotationProcessorPaths combine.children="append">
                <path>
                  <groupId>com.google.errorprone</groupId>
                  <artifactId>error_prone_core</artifactId>
                  <version>${errorprone.version}</version>
                </path>
                <path>
                  <groupId>com.uber.nullaway</groupId>
                  <artifactId>nullaway</artifactId>
                  <version>${nullaway.version}</version>
                </path>
              </annotationProcessorPaths>
              <compilerArgs combine.children="append">
                <arg>-Werror</arg>
                <arg>-XDcompilePolicy=simple</arg>
                <arg>-XDaddTypeAnnotationsToSymbol=true</arg>
                <arg>--should-stop=ifError=FLOW</arg>
                <arg>-J--sun-misc-unsafe-memory-access=allow</arg>
                <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.api=ALL-UNNAMED</arg>
                <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.file=ALL-UNNAMED</arg>
                <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.main=ALL-UNNAMED</arg>
                <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.model=ALL-UNNAMED</arg>
                <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.parser=ALL-UNNAMED</arg>
                <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.processing=ALL-UNNAMED</arg>
                <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.tree=ALL-UNNAMED</arg>
                <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.util=ALL-UNNAMED</arg>
                <arg>-J--add-opens=jdk.compiler/com.sun.tools.javac.code=ALL-UNNAMED</arg>
                <arg>-J--add-opens=jdk.compiler/com.sun.tools.javac.comp=ALL-UNNAMED</arg>
              </compilerArgs>
            </configuration>
            <executions>
              <execution>
                <id>default-compile</id>
                <configuration>
                  <compilerArgs combine.children="append"><arg>-Xplugin:ErrorProne ${errorprone.off} ${nullaway.options}</arg></compilerArgs>
                </configuration>
              </execution>
              <execution>
                <id>default-testCompile</id>
                <configuration>
                  <compilerArgs combine.children="append"><arg>-Xplugin:ErrorProne ${errorprone.off} ${nullaway.options} -Xep:NullAway:OFF</arg></compilerArgs>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
    <profile>
      <!-- Exactly the tests that the default omits, except the long ones. -->
      <id>extended</id>
      <properties><test.tags>extended &amp; !long</test.tags><it.tags>!core &amp; !long</it.tags><test.seconds.max>10800</test.seconds.max></properties>
    </profile>
    <profile>
      <!-- The default and the extended tests, in one build. -->
      <id>all</id>
      <properties><test.tags>!long</test.tags><it.tags>!long</it.tags><test.seconds.max>10800</test.seconds.max></properties>
    </profile>
    <profile>
      <!-- A test that is selected by name needs no profile, unless it is long. -->
      <id>one-test</id>
      <activation><property><name>test</name></property></activation>
      <properties><test.tags>!long</test.tags></properties>
    </profile>
    <profile>
      <id>one-integration-test</id>
      <activation><property><name>it.test</name></property></activation>
      <properties><it.tags>!long</it.tags></properties>
    </profile>
    <profile>
      <!-- All tests, which take hours. This profile comes last, so that it overrides the others. -->
      <id>long</id>
      <properties><test.tags/><it.tags/><test.seconds.max>86400</test.seconds.max></properties>
    </profile>
  </profiles>
</project>
