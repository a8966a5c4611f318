story:
  en: >-
    A colleague says that the swarm needs no backup, because the Compose file is in Git. But over time, somebody has
    also created a secret, a config, a network and a service by hand. The swarm is lost, and you try both ways to get it
    back: the Compose file, then the backup.
  ja: >-
    ComposeファイルがGitにあるのでSwarmのバックアップは不要だ、と同僚は言います。しかし、誰かが手作業で作ったシークレット、コンフィグ、ネットワーク、サービスもあります。Swarmを失った後、まずComposeファイル、次にバックアップで復旧を試します。
questions:
  - before: "^lose the swarm"
    ask:
      en: A new swarm will be created on the same machines, and the Compose file deployed. Which hand-made objects will it have?
      ja: 同じマシンで新しいSwarmを作り、Composeファイルをデプロイします。手作業で作ったもののうち、どれが残っているでしょうか。
    choices:
      - {en: None of them., ja: どれも残っていない。, if: held}
      - {en: "The network, which exists on each machine.", ja: 各マシンに存在するネットワークだけ。}
      - {en: "All of them, because the disks are the same.", ja: ディスクが同じなので、すべて残っている。}
    verdict: the Compose file does not recreate the manually created secret, config, service or network
    why:
      en: These objects existed only in the managers' logs, and a manager deletes its log when it leaves the swarm.
      ja: これらはマネージャのログにしか存在せず、マネージャはSwarmを離脱するときにログを削除します。
  - before: "^12 "
    ask:
      en: Nobody wrote down the secret's value. What will its service read after the backup is restored?
      ja: シークレットの値は誰も控えていません。バックアップをリストアした後、サービスは何を読み取るでしょうか。
    choices:
      - {en: "An empty file, because backups omit the values.", ja: バックアップに値は入らないので、空のファイル。}
      - {en: The original value., ja: 元の値。, if: held}
      - {en: "Nothing, because the key was lost with the swarm.", ja: 鍵がSwarmと共に失われたので、何も読めない。}
    verdict: the manually created service reads its secret and its config again
    why:
      en: Secrets are in the log, and its key is in the same directory. Without autolock, anyone who has a backup can read them.
      ja: シークレットはログの中にあり、その鍵も同じディレクトリにあります。オートロックがなければ、バックアップを持つ人は誰でも読めます。
lesson:
  en: >-
    A Compose file brings back only what it describes. Back up the swarm's state too, and protect that backup, because
    it holds your secrets.
  ja: >-
    Composeファイルで戻るのは、そこに書かれたものだけです。Swarmの状態もバックアップしてください。シークレットが含まれるため、そのバックアップは保護が必要です。
