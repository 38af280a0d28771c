<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>dev.mosey</groupId>
    <artifactId>mosey</artifactId>
    <version>0.5.0</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>mosey-runtime</artifactId>
  <name>Mosey node</name>
  <description>The daemon: Pekko actors that apply the decisions, the admission of jobs and the HTTP API.</description>

  <properties>
    <!-- Many of these tests wait for a process, a lease or a retry, so they run in parallel. -->
    <test.parallel>true</test.parallel>
    <test.classes>6</test.classes>
    <it.classes>4</it.classes>
  </properties>

  <dependencies>
    <dependency><groupId>dev.mosey</groupId><artifactId>mosey-policy</artifactId></dependency>
    <dependency><groupId>dev.mosey</groupId><artifactId>mosey-files</artifactId></dependency>
    <dependency><groupId>dev.mosey</groupId><artifactId>mosey-store</artifactId></dependency>
    <dependency><groupId>dev.mosey</groupId><artifactId>mosey-keeper-client</artifactId></dependency>
    <dependency><groupId>org.apache.pekko</groupId><artifactId>pekko-actor-typed_${scala.binary}</artifactId></dependency>
    <dependency><groupId>org.apache.pekko</groupId><artifactId>pekko-cluster-typed_${scala.binary}</artifactId></dependency>
    <dependency><groupId>org.apache.pekko</groupId><artifactId>pekko-persistence-typed_${scala.binary}</artifactId></dependency>
    <dependency><groupId>org.apache.pekko</groupId><artifactId>pekko-persistence-query_${scala.binary}</artifactId></dependency>
    <dependency><groupId>org.apache.pekko</groupId><artifactId>pekko-stream-typed_${scala.binary}</artifactId></dependency>
    <dependency><groupId>org.apache.pekko</groupId><artifactId>pekko-serialization-jackson_${scala.binary}</artifactId></dependency>
    <dependency><groupId>org.apache.pekko</groupId><artifactId>pekko-slf4j_${scala.binary}</artifactId></dependency>
    <dependency><groupId>org.apache.pekko</groupId><artifactId>pekko-http_${scala.binary}</artifactId></dependency>
    <dependency><groupId>org.apache.pekko</groupId><artifactId>pekko-http-spray-json_${scala.binary}</artifactId></dependency>
    <dependency><groupId>org.apache.pekko</groupId><artifactId>pekko-management_${scala.binary}</artifactId></dependency>
    <dependency><groupId>org.apache.pekko</groupId><artifactId>pekko-management-cluster-http_${scala.binary}</artifactId></dependency>
    <dependency><groupId>com.fasterxml.jackson.dataformat</groupId><artifactId>jackson-dataformat-cbor</artifactId></dependency>
    <dependency><groupId>at.yawk.lz4</groupId><artifactId>lz4-java</artifactId></dependency>
    <dependency><groupId>io.github.icedland.iced</groupId><artifactId>iced-x86</artifactId></dependency>
    <dependency><groupId>software.amazon.cryptools</groupId><artifactId>AmazonCorrettoCryptoProvider</artifactId><classifier>${accp.platform}</classifier></dependency>
    <dependency><groupId>org.webjars.npm</groupId><artifactId>preact</artifactId></dependency>
    <dependency><groupId>org.webjars.npm</groupId><artifactId>uplot</artifactId></dependency>
    <dependency><groupId>ch.qos.logback</groupId><artifactId>logback-classic</artifactId></dependency>
    <dependency><groupId>org.apache.pekko</groupId><artifactId>pekko-actor-testkit-typed_${scala.binary}</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.apache.pekko</groupId><artifactId>pekko-persistence-testkit_${scala.binary}</artifactId><scope>test</scope></dependency>
    <dependency><groupId>dev.mosey</groupId><artifactId>mosey-testkit</artifactId><scope>test</scope></dependency>
    <dependency><groupId>dev.mosey</groupId><artifactId>mosey-store</artifactId><type>test-jar</type><scope>test</scope></dependency>
    <dependency><groupId>dev.mosey</groupId><artifactId>mosey-keeper-client</artifactId><type>test-jar</type><scope>test</scope></dependency>
  </dependencies>

  <build>
    <resources>
      <resource><directory>src/main/resources</directory></resource>
      <resource>
        <!-- The published schemas, which openapi.json refers to. -->
        <directory>${mosey.root}/protocol/src/main/schema</directory>
        <targetPath>dev/mosey/node/route/schema</targetPath>
        <excludes><exclude>index.json</exclude></excludes>
      </resource>
    </resources>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <systemPropertyVariables>
            <mosey.keeper.path>${mosey.root}/node/keeper-client/target/sanitized/mosd-keeper</mosey.keeper.path>
            <mosey.view.path>${mosey.root}/node/keeper-client/target/sanitized/mosd-view</mosey.view.path>
          </systemPropertyVariables>
        </configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-enforcer-plugin</artifactId>
        <executions>
          <execution>
            <id>layers</id>
            <phase>process-test-classes</phase>
            <goals><goal>enforce</goal></goals>
            <configuration>
              <rules>
                <bannedDependencies>
                  <message>The daemon knows neither its tools nor the simulator.</message>
                  <excludes>
                    <exclude>dev.mosey:mosey-tools</exclude>
                    <exclude>dev.mosey:mosey-sim</exclude>
                  </excludes>
                </bannedDependencies>
              </rules>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
